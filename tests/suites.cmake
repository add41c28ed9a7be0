# The suites of tests/crash and tests/compat as tests of ctest, which runs them side by side, goes on
# after a failure and lists what failed. They start servers and take minutes, so they run on demand:
#
#   ctest --test-dir build/test -C suites -L suite --no-tests=error [-R crash/kill9]
#
# A suite that cannot run all of its parts here exits with 77 and is listed as skipped
# (harness/skips.py). CI fails on every skip that .ci/check-skips does not expect.
#
# .ci/full runs the suites with the label `long`, and .ci/run runs all others. A new suite that takes
# more than 10 CPU seconds must be passed to mark_long below, unless another suite leaves .ci/run.
#
# A new file NAME_test.py is a suite by itself. Here stands what is not as its defaults are; longer
# runs: docs/development/testing.md, "Longer campaigns".
set(ARGUMENTS_crash/torn_group --step 7)
set(ARGUMENTS_compat/eviction --megabytes 16)
set(ARGUMENTS_crash/large_collections --times 3 --kills 2)
if(NOT HOLDFAST_CLUSTER)
  set(ARGUMENTS_crash/swarm --cluster none)
  set(ARGUMENTS_crash/full_disk_swarm --hosts server,embedded,replica)
  set(ARGUMENTS_compat/migration_guide --only standalone)
  set(ARGUMENTS_crash/operator_swarm --topology sentinel)
  set(ARGUMENTS_crash/operator_swarm_checks --only replicas)
endif()
# Valkey 9.1 is newer than the Redis that we follow. These use a fixed seed, so that a rare
# difference between the two shows up in a campaign and not in the run for an unrelated change.
foreach(suite acl events field_expiry streams)
  set(ARGUMENTS_compat/${suite} --seed 1)
endforeach()

set(TIMEOUT_S_crash/memory_bound 3600) # It writes 10 GB through stores with little memory.

function(add_suite name script)
  if(DEFINED TIMEOUT_S_${name})
    set(SUITE_TIMEOUT_S ${TIMEOUT_S_${name}})
  endif()
  add_test(NAME ${name} CONFIGURATIONS suites
           COMMAND ${TIMED} ${name} timeout --kill-after=20 ${SUITE_TIMEOUT_S}
                   ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  # The bound above ends the servers too, which are of the same process group.
  math(EXPR timeout_s "${SUITE_TIMEOUT_S} + 60")
  set_tests_properties(${name} PROPERTIES LABELS suite TIMEOUT ${timeout_s} SKIP_RETURN_CODE 77
                       ENVIRONMENT "HOLDFAST_BUILD=${PROJECT_BINARY_DIR};HOLDFAST_TEST_IO_THREADS=2")
endfunction()

# Moves suites from .ci/run to .ci/full. A name that is not a suite is an error.
function(mark_long)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS long)
endfunction()

set(SUITE_TIMEOUT_S 900)
file(GLOB suites CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     crash/*_test.py compat/*_test.py)
foreach(suite ${suites})
  string(REGEX REPLACE "_test\\.py$" "" suite ${suite})
  add_suite(${suite} ${suite}_test.py ${ARGUMENTS_${suite}})
endforeach()
add_suite(package/archive package/archive_test.py ${PROJECT_BINARY_DIR})
if(HOLDFAST_CLUSTER)
  add_suite(cluster/forward cluster/forward_test.py)
  add_suite(cluster/tunnel cluster/tunnel_test.py)
  add_suite(cluster/clients cluster/clients_test.py)
  # Each file cluster/NAME_cases.py is the suite cluster/NAME.
  file(GLOB case_files CONFIGURE_DEPENDS cluster/*_cases.py)
  foreach(file ${case_files})
    string(REGEX REPLACE "^.*/(.+)_cases\\.py$" "\\1" name ${file})
    if(name MATCHES "^shard_")
      add_suite(cluster/${name} cluster/sharding_test.py --file ${name})
      if(NOT name MATCHES "^shard_(move|type)$")
        mark_long(cluster/${name})
      endif()
    else()
      add_suite(cluster/${name} cluster/situations_test.py --file ${name})
    endif()
    set_cost(10 cluster/${name})
  endforeach()
  add_suite(cluster/shard_swarm cluster/shard_swarm_test.py)
  add_suite(cluster/nemesis cluster/nemesis_test.py)
  add_suite("cluster/nemesis stale" cluster/nemesis_test.py --consistency stale)
  mark_long(cluster/bootstrap cluster/clients cluster/feature cluster/health "cluster/nemesis stale"
            cluster/last_copy cluster/operation cluster/repair cluster/shard_swarm)
endif()
add_suite("crash/kill9 tiered" crash/kill9_test.py --tiered)
add_suite("compat/differential tiered" compat/differential_test.py --spill-percent 40
          --commands 30000)
add_suite("compat/differential tiered long" compat/differential_test.py --spill-percent 40)
# CI installs these packages in a step of its own, so that downloads do not count against the timeout.
add_suite(libraries libraries/run --quick --strict)

mark_long("compat/differential tiered long" compat/events compat/harnesses crash/endurance
          crash/full_disk_swarm crash/large_collections crash/large_restore crash/memory_bound
          crash/operator_swarm crash/operator_swarm_checks crash/quota crash/swarm_checks libraries)
# Each of these covers one feature, and tools/dev/check runs it when that feature's code changes.
mark_long(compat/cache_advice compat/dump compat/field_expiry compat/glob
          compat/length_boundaries compat/loading
          compat/log_loads_in_redis compat/migration_guide compat/newer_commands compat/newer_streams
          compat/paging compat/procedures compat/rdb_export compat/rdb_import compat/replica_of
          compat/script_libraries compat/streams compat/stress_tool compat/suite_rules
          compat/user_files crash/admission crash/disk_bound
          crash/large_volume crash/last_copy crash/row_eviction crash/scripts)

# In a fresh clone ctest knows no durations, and a long suite that starts last would run alone.
set_cost(200 crash/memory_bound)
set_cost(100 compat/harnesses crash/full_disk crash/swarm libraries "compat/differential tiered long")
set_cost(50 cluster/shard_swarm cluster/clients cluster/nemesis "cluster/nemesis stale" compat/eviction compat/events
         crash/large_collections crash/operator_swarm "compat/differential tiered")
set_cost(40 cluster/bootstrap cluster/feature cluster/full_disk cluster/health cluster/operation
         cluster/recovery cluster/repair cluster/safety cluster/shard_forwarding cluster/shard_import
         cluster/shard_move cluster/shard_operation cluster/shard_recovery cluster/shard_waiting cluster/shard_backup)
# These suites limit the time of a reply. Their label lets CI run them while nothing compiles.
set_property(TEST compat/clients crash/bad_primary crash/deleting_frees crash/full_disk
                  crash/hostile_clients crash/swarm APPEND PROPERTY LABELS timed)
# Fewer other suites run beside these.
set_tests_properties(compat/clients crash/full_disk crash/hostile_clients crash/swarm
                     PROPERTIES PROCESSORS 2)
