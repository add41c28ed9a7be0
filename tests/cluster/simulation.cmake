# The simulations of a cluster, of `cluster-initial-group` and of sharding. They run with the suites
# (tests/suites.cmake), and a build with sanitizers has them only if they are asked for by name.
function(add_simulation_run test program)
  add_test(NAME ${test} CONFIGURATIONS suites
           COMMAND ${TIMED} ${test} $<TARGET_FILE:${program}> ${ARGN})
  set_tests_properties(${test} PROPERTIES LABELS suite TIMEOUT ${SUITE_TIMEOUT_S})
endfunction()

function(add_simulation name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${folder}/*.cc)
  add_executable(${name} EXCLUDE_FROM_ALL ${sources})
  holdfast_join(${name})
  set_target_properties(${name} PROPERTIES HOLDFAST_OPTIMIZED ON)
  target_link_libraries(${name} PRIVATE holdfast_cluster holdfast_asio holdfast_sim fmt::fmt)
  # Only the simulation of a whole cluster needs libraft.
  if(HOLDFAST_SANITIZE OR (name STREQUAL "cluster_simulation" AND NOT HOLDFAST_CLUSTER))
    return()
  endif()
  add_dependencies(suite_programs ${name})
  add_simulation_run(cluster/${folder} ${name} ${ARGN})
endfunction()

add_simulation(cluster_simulation simulation --seeds 1-50)
add_simulation(bootstrap_simulation bootstrap_simulation)
add_simulation(shard_simulation shard_simulation)
if(TEST cluster/simulation)
  add_simulation_run("cluster/simulation long" cluster_simulation --seeds 51-150)
  mark_long("cluster/simulation long")
endif()
set_cost(20 cluster/simulation)
set_cost(40 "cluster/simulation long")
