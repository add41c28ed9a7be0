# Compiles each subsystem as one unit, with CMake's unity groups. Most of a source's compile time goes
# into the headers that it shares with its neighbours, and a unit reads them only once.
#
# The sources of a unit share their unnamed namespace, so a name that two of them define is a compile
# error. Rename it in the newer file. Keep a unit below about 20 seconds, because every edit to one of
# its sources compiles all of them. A source with compile options of its own is compiled alone, and so
# is a source that no row matches.
set(HOLDFAST_JOIN "" CACHE STRING "1 compiles every source alone instead of in units")

# Adds a row to the table. Each pattern is a regular expression for the beginning of a path. The first
# row that matches a source decides its unit.
macro(holdfast_unit name)
  list(APPEND HOLDFAST_UNITS ${name})
  string(JOIN "|" HOLDFAST_UNIT_${name} ${ARGN})
endmacro()

# These files are older than the units, and each has a name that an equally old neighbour has too.
holdfast_unit(apart_1 aof/check/checker.cc aof/check/moving_log.cc aof/format/manifest.cc
              engine/commands/replication/table.cc engine/commands/string/set.cc
              engine/config/list_rules.cc engine/tier/hot_listing.cc
              snapshot/checkpoint/hot_list.cc)
holdfast_unit(apart_2 aof/read/log_reader.cc aof/read/log_verdict.cc engine/config/value_text.cc
              engine/execution/populate.cc snapshot/rdb/rdb_reader.cc)
holdfast_unit(apart_1_tests
              "tests/unit/aof/(format/manifest|read/checkpoint_log|read/log_reader)_test"
              "tests/unit/aof/write/log_writer_(crash|threads)_test"
              tests/unit/engine/keyspace/cut_walk_test
              "tests/unit/engine/persistence/(base_writer|crash)_test"
              tests/unit/eviction/access_rule_test
              tests/unit/memtable/table_model_test tests/unit/snapshot/checkpoint/checkpoint_test)
holdfast_unit(apart_2_tests tests/unit/aof/read/log_recovery_test
              tests/unit/aof/write/log_writer_fault_test tests/unit/eviction/queues_test)

holdfast_unit(aof aof/)
holdfast_unit(encodings memtable/codec/ memtable/rdb/ eviction/)
holdfast_unit(json memtable/json/)
holdfast_unit(bloom memtable/bloom/)
holdfast_unit(memtable memtable/)
set(tier_folders "snapshot/(compaction|compression|env|format|pieces|repair|rocks|rows|sstable)")
holdfast_unit(tables "${tier_folders}/(key_filter|table_)")
holdfast_unit(damage "${tier_folders}/(damage|hint_|repair_|stored_)")
holdfast_unit(rows "${tier_folders}/(cold_|dictionar|expiry_|key_|live_|row_|spill_|value_r)")
holdfast_unit(rocks "${tier_folders}/")
holdfast_unit(snapshot snapshot/)

holdfast_unit(string_commands "engine/commands/(bitmap|hash|hyperloglog|list|string)/")
holdfast_unit(set_commands "engine/commands/(geo|set|sorted_set)/")
holdfast_unit(stream_commands engine/commands/stream/)
holdfast_unit(json_commands engine/commands/json/)
holdfast_unit(bloom_commands engine/commands/bloom/)
holdfast_unit(server_commands "engine/commands/(cluster|replication|server)/")
holdfast_unit(client_commands "engine/commands/(acl|connection|module|pubsub|scripting|transaction)/")
holdfast_unit(commands engine/commands/)
holdfast_unit(keyspace "engine/(keyspace|mail|pubsub|resp|session|stats|support)/")
holdfast_unit(config engine/acl/ engine/config/)
holdfast_unit(script engine/script/)
holdfast_unit(tier engine/core/ engine/tier/)
holdfast_unit(execution engine/execution/)
holdfast_unit(persistence engine/persistence/)
holdfast_unit(embed engine/embed/)
holdfast_unit(engine engine/)

holdfast_unit(forward server/net/forward/ server/net/peer/ server/tls/ server/embed/)
holdfast_unit(net server/net/)
holdfast_unit(raft "server/cluster/(files|log|raft)/")
holdfast_unit(cluster server/cluster/embed/ server/cluster/node/ server/cluster/peers/)
holdfast_unit(shard server/cluster/shard/)
holdfast_unit(groups server/cluster/groups/ server/cluster/move/)
holdfast_unit(import server/cluster/import/ "server/cluster/cli/(import_|leader_channel)")
holdfast_unit(server server/)

holdfast_unit(execution_tests tests/unit/engine/execution/)
holdfast_unit(persistence_tests tests/unit/engine/persistence/)
holdfast_unit(tier_tests tests/unit/engine/tier/)
holdfast_unit(command_tests "tests/unit/engine/commands/[a-h].*_test")
holdfast_unit(json_tests tests/unit/memtable/json/)
holdfast_unit(tests tests/)

# Joins the sources of a target by the table. Units never span targets, so a row that matches sources
# of several targets makes one unit in each of them.
function(holdfast_join target)
  if(HOLDFAST_JOIN STREQUAL "1")
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    foreach(unit ${HOLDFAST_UNITS})
      if(path MATCHES "^(${HOLDFAST_UNIT_${unit}})")
        # Clang's analyzer looks into included sources only if the unit has this word in its name.
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP UnifiedSource_${unit})
        break()
      endif()
    endforeach()
  endforeach()
endfunction()
