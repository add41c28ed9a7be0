# These tests check the files and names of the released versions.
function(add_released_test name script)
  cmake_parse_arguments(PARSE_ARGV 2 test ON_DEMAND "" "")
  set(command ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}
              ${test_UNPARSED_ARGUMENTS})
  if(test_ON_DEMAND)
    add_test(NAME released.${name} CONFIGURATIONS suites COMMAND ${command})
    set_tests_properties(released.${name} PROPERTIES LABELS suite)
  else()
    add_test(NAME released.${name} COMMAND ${command})
  endif()
  set_tests_properties(released.${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT_S})
endfunction()

set(server --server $<TARGET_FILE:holdfast-server>)
set(compiler --compiler ${CMAKE_CXX_COMPILER})
set(library)
if(TARGET holdfast_shared AND NOT HOLDFAST_COVERAGE)
  set(library --library $<TARGET_FILE:holdfast_shared>)
endif()

file(GLOB archives CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.tar.xz)
list(TRANSFORM archives REPLACE "\\.tar\\.xz$" "" OUTPUT_VARIABLE versions)
foreach(version ${versions})
  add_released_test(data_${version} released_test.py ${server} ${version})
  # The archives of these versions have no cluster of one group.
  if(HOLDFAST_CLUSTER AND NOT version MATCHES "^0\\.[125]\\.0$")
    add_released_test(data_${version}_cluster released_test.py ${server} --clusters ${version})
  endif()
  # Only these have a sharded cluster.
  if(HOLDFAST_CLUSTER AND version MATCHES "^0\\.[45]\\.0$")
    add_released_test(data_${version}_sharded released_test.py ${server} --sharded ${version}
                      ON_DEMAND)
  endif()
endforeach()

add_released_test(surface surface_test.py ${server} ${compiler} ${library})
add_released_test(headers installed_headers_test.py
                  ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER} ${PROJECT_BINARY_DIR})
set_cost(50 released.headers)
if(HOLDFAST_CLUSTER)
  add_released_test(surface_cluster surface_test.py ${server} --clusters)
else()
  message(STATUS "Holdfast: the tests of released clusters are left out, because they need libraft")
endif()

# The version is written in the top CMakeLists.txt and in engine/commands/spec/version.h.
add_test(NAME released.version COMMAND holdfast-server --version)
string(REPLACE . "\\." version_pattern ${PROJECT_VERSION})
set_tests_properties(released.version PROPERTIES TIMEOUT ${TEST_TIMEOUT_S}
                     PASS_REGULAR_EXPRESSION "Holdfast ${version_pattern}[^.0-9]")
