include(examples.cmake)

add_test(NAME embed.python
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/ctypes_test.py
                 $<TARGET_FILE:holdfast_shared>)
set_tests_properties(embed.python PROPERTIES TIMEOUT 120)

add_test(NAME embed.no_memory
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/no_memory_test.py
                 $<TARGET_FILE:holdfast_shared>)
set_tests_properties(embed.no_memory PROPERTIES TIMEOUT 300)

# A compiler in an older mode reports one error that names the cause.
foreach(standard 17 20)
  add_test(NAME embed.cxx${standard} COMMAND ${CMAKE_CXX_COMPILER} -x c++ -std=c++${standard}
           -fsyntax-only -I${PROJECT_SOURCE_DIR}/engine/include
           -include holdfast/db.h /dev/null)
  set_tests_properties(embed.cxx${standard} PROPERTIES
                       PASS_REGULAR_EXPRESSION "#error \"Holdfast's C[+][+] headers need C[+][+]23"
                       FAIL_REGULAR_EXPRESSION "expected")
endforeach()

# A Node addon that is linked to the library, as an npm package would bring it.
find_program(NODE_PROGRAM NAMES node nodejs REQUIRED)
add_library(holdfast_node MODULE node_addon.cc)
set_target_properties(holdfast_node PROPERTIES PREFIX "" SUFFIX ".node")
target_link_libraries(holdfast_node PRIVATE holdfast_shared)
add_test(NAME embed.node COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/node_test.js
                                 $<TARGET_FILE:holdfast_node>)
set_tests_properties(embed.node PROPERTIES TIMEOUT 120)

# C programs can include the header, in C's oldest dialect that has its types.
add_test(NAME embed.c_header COMMAND ${CMAKE_CXX_COMPILER} -x c -std=c99 -Wall -Wextra -Werror
         -pedantic -fsyntax-only -I${PROJECT_SOURCE_DIR}/engine/include
         ${CMAKE_CURRENT_SOURCE_DIR}/c_header.c)

add_subdirectory(python)

# A session that exchanges RESP returns the bytes that the server sends.
add_test(NAME embed.stream
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stream_test.py
                 $<TARGET_FILE:holdfast_shared> $<TARGET_FILE:holdfast-server> ${CMAKE_CXX_COMPILER})
set_tests_properties(embed.stream PROPERTIES TIMEOUT 300)
