# The programs in docs/examples, and the Go package. They take a minute to compile, and Go is not
# among the packages that tools/test installs, so they run on demand in the optimized build:
#
#   tools/build test examples
#   ctest --test-dir build/test -C suites -R '^embed\.(example_|go)'
add_custom_target(examples)
add_dependencies(suite_programs examples)
file(GLOB example_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/examples/*.cc)
if(NOT HOLDFAST_CLUSTER)
  list(FILTER example_sources EXCLUDE REGEX "/cluster_[^/]*$")
endif()
foreach(source ${example_sources})
  cmake_path(GET source STEM name)
  add_executable(example_${name} EXCLUDE_FROM_ALL ${source})
  target_link_libraries(example_${name} PRIVATE holdfast)
  add_dependencies(examples example_${name})
  add_test(NAME embed.example_${name} CONFIGURATIONS suites
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_LIST_DIR}/example_test.py ${source}
                   $<TARGET_FILE:example_${name}>)
  set_tests_properties(embed.example_${name} PROPERTIES LABELS suite)
endforeach()
target_link_libraries(example_sessions PRIVATE holdfast_net)
if(HOLDFAST_CLUSTER)
  target_link_libraries(example_cluster_election PRIVATE holdfast_cluster)
endif()

add_dependencies(examples holdfast_shared)
set(go_flags "")
if(NOT HOLDFAST_CLUSTER)
  set(go_flags -tags=nocluster)
endif()
add_test(NAME embed.go CONFIGURATIONS suites
         COMMAND ${CMAKE_CURRENT_LIST_DIR}/go/run $<TARGET_FILE:holdfast_shared> ${go_flags})
set_tests_properties(embed.go PROPERTIES LABELS suite TIMEOUT 900)
