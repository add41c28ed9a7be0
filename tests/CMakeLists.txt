# tests/unit mirrors the source folders. Each of its top folders is one GoogleTest program, and so are
# tests/model, tests/sim/*_test.cc and the folders in SEPARATE_FOLDERS.
# These have the label `unit`. The label `sources` marks checks that read sources and run nothing.

# Optimizing a test takes longer than the time that it saves when the test runs. The exceptions are
# targets that spend much time in their own code.
if(NOT HOLDFAST_FUZZ)
  add_compile_options($<$<NOT:$<BOOL:$<TARGET_PROPERTY:HOLDFAST_OPTIMIZED>>>:-O0>)
endif()
if(HOLDFAST_SANITIZE AND NOT HOLDFAST_FUZZ)
  # UBSan's checks in the tests' own code would take another two thirds of the time to compile it.
  add_compile_options(-fno-sanitize=undefined)
  add_compile_definitions(HF_SANITIZED)  # for sim/test_size.h
endif()

# There are some sixty test programs, and mold links each in a third of the time.
include(CheckLinkerFlag)
find_program(HOLDFAST_MOLD_PROGRAM mold)
if(HOLDFAST_MOLD_PROGRAM)
  check_linker_flag(CXX -fuse-ld=mold HOLDFAST_MOLD_WORKS)
  if(HOLDFAST_MOLD_WORKS)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

# The simulated disk is a library of its own: the tests of every layer may stand on it.
file(GLOB SIM_SOURCES CONFIGURE_DEPENDS sim/*.cc)
list(FILTER SIM_SOURCES EXCLUDE REGEX "_test\\.cc$")
add_library(holdfast_sim STATIC ${SIM_SOURCES})
set_target_properties(holdfast_sim PROPERTIES HOLDFAST_OPTIMIZED ON)
target_include_directories(holdfast_sim PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(holdfast_sim PUBLIC holdfast PRIVATE fmt::fmt)

add_subdirectory(fuzz)
if(HOLDFAST_FUZZ)
  return()
endif()

find_package(GTest QUIET)
if(NOT TARGET GTest::gtest OR NOT TARGET GTest::gmock)  # two packages in Debian
  message(STATUS "GoogleTest and GoogleMock are not both installed: the tests are left out "
                 "(tools/test installs them)")
  # The fuzz seeds alone must not make ctest report success.
  add_test(NAME unit_tests_are_missing
           COMMAND sh -c "echo 'GoogleTest and GoogleMock are not both installed'; exit 1")
  return()
endif()

# A bound for a test that hangs, not for a slow machine.
set(TEST_TIMEOUT_S 900)
if(HOLDFAST_SANITIZE)
  set(TEST_TIMEOUT_S 1800)
endif()

# GoogleTest exits with 0 when it skips a test, and when its filter matches none.
set(TEST_SKIPPED "\\[  SKIPPED \\]")
set(NO_TEST_RAN "Running 0 tests from")

# What takes minutes in one process is several tests, each with every n-th case.
set(PARTS_engine 4)

set(TIMED ${CMAKE_CURRENT_SOURCE_DIR}/timed)

# ctest starts the tests with the highest cost first. A cost is a rough duration in seconds.
function(set_cost cost)
  foreach(test ${ARGN})
    if(TEST ${test})
      set_tests_properties(${test} PROPERTIES COST ${cost})
    endif()
  endforeach()
endfunction()

# Registers the program NAME_test with ctest, as a whole or in its parts.
function(add_unit_tests name)
  set(environment "HOLDFAST_BUILD=${PROJECT_BINARY_DIR};HOLDFAST_SOURCE=${PROJECT_SOURCE_DIR}")
  if(NOT PARTS_${name})
    add_test(NAME ${name} COMMAND ${TIMED} ${name} $<TARGET_FILE:${name}_test>)
    set_tests_properties(${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S} LABELS unit
      ENVIRONMENT "${environment}" FAIL_REGULAR_EXPRESSION "${TEST_SKIPPED};${NO_TEST_RAN}")
    return()
  endif()
  foreach(part RANGE 1 ${PARTS_${name}})
    math(EXPR index "${part} - 1")
    add_test(NAME ${name}.${part} COMMAND ${TIMED} ${name}.${part} $<TARGET_FILE:${name}_test>)
    set_tests_properties(${name}.${part} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S} LABELS unit ENVIRONMENT
      "${environment};GTEST_TOTAL_SHARDS=${PARTS_${name}};GTEST_SHARD_INDEX=${index}"
      FAIL_REGULAR_EXPRESSION "${TEST_SKIPPED}")
  endforeach()
  # A narrow filter may leave the other parts empty, but never the first.
  set_property(TEST ${name}.1 APPEND PROPERTY FAIL_REGULAR_EXPRESSION "${NO_TEST_RAN}")
endfunction()

# What the programs link besides the library. Some tests of the engine run an I/O thread.
set(LIBRARIES_cluster engine_fixtures holdfast_cluster holdfast_asio)
set(LIBRARIES_commands holdfast_net holdfast_asio)
set(LIBRARIES_embed engine_fixtures)
set(LIBRARIES_engine engine_fixtures holdfast_net holdfast_asio)
set(LIBRARIES_monitor holdfast_monitor)
set(LIBRARIES_server engine_fixtures holdfast_net holdfast_process OpenSSL::SSL)

# The linker keeps the first copy of each inline function. These objects come first in a test program,
# so that neither the product nor the tests' loops run the unoptimized copies of the tests.
add_library(optimized_templates OBJECT optimized_templates.cc)
set_target_properties(optimized_templates PROPERTIES HOLDFAST_OPTIMIZED ON)
set(OPTIMIZED_OBJECTS $<TARGET_OBJECTS:optimized_templates> ${HOLDFAST_OBJECTS})

set(SEPARATE_FOLDERS commands embed)
list(TRANSFORM SEPARATE_FOLDERS PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/unit/engine/)
file(GLOB TEST_FOLDERS CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/unit/*)
list(APPEND TEST_FOLDERS ${CMAKE_CURRENT_SOURCE_DIR}/sim ${CMAKE_CURRENT_SOURCE_DIR}/model)
# Several programs run on the stores of the engine's tests.
set(FIXTURE_SOURCES cold_store_fixture.cc engine_fixture.cc fake_cold_store.cc)
list(TRANSFORM FIXTURE_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/unit/engine/)
set(assigned ${SIM_SOURCES} ${FIXTURE_SOURCES})
if(NOT HOLDFAST_CLUSTER)
  # These tests need libraft.
  list(APPEND assigned ${CMAKE_CURRENT_SOURCE_DIR}/unit/cluster/consensus_test.cc
                       ${CMAKE_CURRENT_SOURCE_DIR}/unit/cluster/embedded_node_test.cc)
endif()
include(threaded_tests.cmake)
if(HOLDFAST_THREADED_TESTS_ONLY)
  find_single_threaded_tests(left_out)
  list(APPEND assigned ${left_out})
  add_custom_target(threaded_tests)
  add_dependencies(threaded_tests holdfast_programs)
endif()
add_library(engine_fixtures OBJECT ${FIXTURE_SOURCES})
holdfast_join(engine_fixtures)
target_link_libraries(engine_fixtures PRIVATE holdfast_sim fmt::fmt GTest::gtest GTest::gmock)
foreach(folder ${SEPARATE_FOLDERS} ${TEST_FOLDERS})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cc)
  list(REMOVE_ITEM sources ${assigned})
  list(APPEND assigned ${sources})
  if(NOT sources MATCHES "_test\\.cc")
    continue()
  endif()
  cmake_path(GET folder FILENAME name)
  add_executable(${name}_test ${OPTIMIZED_OBJECTS} ${sources})
  holdfast_join(${name}_test)
  target_include_directories(${name}_test PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name}_test PRIVATE holdfast holdfast_sim ${LIBRARIES_${name}} fmt::fmt
                                             GTest::gtest GTest::gmock GTest::gtest_main)
  add_unit_tests(${name})
  if(HOLDFAST_THREADED_TESTS_ONLY)
    add_dependencies(threaded_tests ${name}_test)
  endif()
  list(TRANSFORM sources PREPEND "${name}_test ")
  list(APPEND sources_of_programs ${sources})
endforeach()
set_cost(50 aof engine.1 engine.2 engine.3 engine.4 memtable model snapshot)
# tools/dev/check reads here which program a test file belongs to.
list(JOIN sources_of_programs "\n" sources_of_programs)
file(CONFIGURE OUTPUT unit_test_sources.txt CONTENT "${sources_of_programs}\n" @ONLY)

if(NOT HOLDFAST_SANITIZE AND TARGET model_test)
  set_target_properties(model_test PROPERTIES HOLDFAST_OPTIMIZED ON)
endif()
target_sources(cluster_test PRIVATE unit/engine/commands/command_fixture.cc)
target_sources(embed_test PRIVATE unit/engine/thread_limit.cc)
target_sources(server_test PRIVATE unit/engine/thread_limit.cc)
# UBSan needs a free descriptor to check a virtual call on a type that it has not seen yet. Some of
# these tests use up all descriptors, so it has to see their types in the tests' own code first.
if(HOLDFAST_SANITIZE MATCHES undefined)
  target_compile_options(server_test PRIVATE -fsanitize=undefined)
endif()

# Modules, as others make them: in C, with the header alone.
foreach(module shop foreign careless staying)
  set(object ${CMAKE_CURRENT_BINARY_DIR}/modules/${module}.so)
  add_custom_command(OUTPUT ${object}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_CURRENT_BINARY_DIR}/modules
    COMMAND ${CMAKE_CXX_COMPILER} -x c -std=c99 -pedantic -Wall -Wextra ${warnings_stop} -shared -fPIC
            -I${PROJECT_SOURCE_DIR}/engine/include -o ${object}
            ${CMAKE_CURRENT_SOURCE_DIR}/modules/${module}.c
    DEPENDS modules/${module}.c ${PROJECT_SOURCE_DIR}/engine/include/holdfast/module.h
    VERBATIM)
  list(APPEND MODULE_OBJECTS ${object})
endforeach()
add_custom_target(test_modules DEPENDS ${MODULE_OBJECTS})
add_dependencies(commands_test test_modules)

# Data directories as no server would leave them, for tests/compat.
add_executable(checkpoint_maker EXCLUDE_FROM_ALL compat/checkpoint_maker.cc)
target_include_directories(checkpoint_maker PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(checkpoint_maker PRIVATE holdfast fmt::fmt)

# The libraries of scripts without a store, for tests/compat.
add_executable(script_runner EXCLUDE_FROM_ALL compat/script_runner.cc)
target_include_directories(script_runner PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(script_runner PRIVATE holdfast)

# These programs run only in the suites, so tools/test does not build them.
add_custom_target(suite_programs)
add_dependencies(suite_programs holdfast_programs checkpoint_maker script_runner)

find_package(Python3 REQUIRED COMPONENTS Interpreter)

# The shared library as other languages load it. Compiled with sanitizers it would need their
# run-time library in the host program.
if(TARGET holdfast_shared AND NOT HOLDFAST_COVERAGE)
  add_subdirectory(embed)
  add_subdirectory(package)
endif()

add_subdirectory(released)
include(suites.cmake)
include(cluster/simulation.cmake)
include(cluster/found_level_1.cmake)
include(crash/swarm_host.cmake)

# Compiles and runs the program that a page shows, which is its C++ block that begins with #include.
# Only the library asks for C++23.
function(add_page_example name page)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${page})
  file(READ ${PROJECT_SOURCE_DIR}/${page} text)
  if(NOT text MATCHES "```cpp\n(#include[^`]*)```")
    message(FATAL_ERROR "${page} shows no C++ program")
  endif()
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${name}_page)
  file(CONFIGURE OUTPUT ${folder}/example.cc CONTENT "${CMAKE_MATCH_1}" @ONLY)
  add_executable(${name}_example ${folder}/example.cc)
  set_target_properties(${name}_example PROPERTIES CXX_STANDARD 17)
  target_link_libraries(${name}_example PRIVATE holdfast)
  add_test(NAME embed.${name} COMMAND ${name}_example WORKING_DIRECTORY ${folder})
  set_tests_properties(embed.${name} PROPERTIES TIMEOUT 60 PASS_REGULAR_EXPRESSION "^hello\n$")
endfunction()
add_page_example(guide docs/embed.md)

# The rules of ARCHITECTURE.md and CONTRIBUTING.md, enforced on the sources.
function(add_source_check name script)
  add_test(NAME layout.${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/layout/${script} ${ARGN})
  set_tests_properties(layout.${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S} LABELS sources)
endfunction()
add_source_check(planted planted_test.py)
add_source_check(rules layout_test.py)
add_source_check(changed_files changed_files_test.py)
if(NOT HOLDFAST_JOIN STREQUAL "1")
  add_source_check(units units_test.py ${PROJECT_BINARY_DIR})
endif()
if(NOT HOLDFAST_SANITIZE AND NOT HOLDFAST_COVERAGE)  # those add data of their own to each file
  add_source_check(globals globals_test.py ${PROJECT_BINARY_DIR}/engine ${PROJECT_BINARY_DIR}/server)
endif()
