# What earlier versions wrote and had (see released_test.py).
set(library)
if(TARGET holdfast_shared AND NOT HOLDFAST_COVERAGE)
  set(library --library $<TARGET_FILE:holdfast_shared>)
endif()
foreach(check data surface)
  add_test(NAME released.${check}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/released_test.py
                   --server $<TARGET_FILE:holdfast-server> ${library} ${check})
  set_tests_properties(released.${check} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})
endforeach()

add_test(NAME released.headers
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/installed_headers_test.py
                 ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER} ${PROJECT_BINARY_DIR})
set_tests_properties(released.headers PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})

# The programs link both libraries as an embedder does, so the presets with sanitizers or coverage
# cannot run them. CI runs them in its optimized build.
if(library)
  add_test(NAME released.programs
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/programs_test.py
                   ${CMAKE_CXX_COMPILER} $<TARGET_FILE:holdfast> $<TARGET_FILE:holdfast_shared>)
  set_tests_properties(released.programs PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})
endif()
