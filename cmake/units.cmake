# Compiles the sources in a few large units, with CMake's unity groups. Most of the compile time goes
# into headers and into the templates of the standard library, and a unit pays for each of them once.
# Larger units than these save nothing, because the optimizer then inlines more across their files.
#
# The sources of a unit share their unnamed namespace, so a name that two of them define is a compile
# error. If both do the same job, share one definition. Otherwise rename it in the newer file. A source
# with compile options of its own is compiled alone, and so is a source that no row matches.
#
# The beginning of a unit's name decides how much it is optimized with HOLDFAST_QUICK_BUILD:
#
#   name       contents                                            release    with sanitizers
#   hot_*      code that most commands run                         as usual   as usual
#   light_*    code for which no data command or compaction waits  -Og        -O0
#   any other  the rest                                            as usual   -O0
set(HOLDFAST_JOIN "" CACHE STRING "1 compiles every source alone instead of in units")
option(HOLDFAST_QUICK_BUILD "optimize rarely used code lightly, which compiles faster" OFF)

# Adds a row to the table. Each pattern is a regular expression for the beginning of a path. The first
# row that matches a source decides its unit, and several rows may name the same unit.
macro(holdfast_unit name)
  string(JOIN "|" patterns ${ARGN})
  list(APPEND HOLDFAST_UNITS ${name})
  list(APPEND HOLDFAST_UNIT_PATTERNS "^(${patterns})")
endmacro()

# These files are older than the units, and each has a name that an equally old neighbour has too.
# They join a unit of another subject.
holdfast_unit(light_admin aof/check/checker.cc aof/check/moving_log.cc aof/format/manifest.cc)
holdfast_unit(light_files engine/commands/replication/table.cc engine/config/list_rules.cc)
holdfast_unit(services engine/commands/generic/dump.cc engine/commands/server/table.cc)
holdfast_unit(hot_memtable aof/read/log_reader.cc engine/commands/string/table.cc)
holdfast_unit(hot_keyspace engine/commands/string/set.cc engine/config/value_text.cc
              engine/execution/populate.cc snapshot/checkpoint/hot_list.cc)
holdfast_unit(tables aof/read/log_verdict.cc engine/commands/transaction/table.cc
              engine/tier/hot_listing.cc)
holdfast_unit(rows snapshot/rdb/rdb_reader.cc)
holdfast_unit(storage_tests "tests/fuzz/(commands|hot_list|payload|request)_fuzz")
holdfast_unit(apart_1_tests "tests/fuzz/(log_reader|rdb)_fuzz" tests/unit/engine/commands/generic_test
              "tests/unit/aof/(format/manifest|read/checkpoint_log|read/log_reader)_test"
              "tests/unit/aof/write/log_writer_(crash|threads)_test"
              tests/unit/engine/keyspace/cut_walk_test
              "tests/unit/engine/persistence/(base_writer|crash)_test"
              tests/unit/eviction/access_rule_test
              tests/unit/memtable/table_model_test tests/unit/snapshot/checkpoint/checkpoint_test)
holdfast_unit(apart_2_tests tests/unit/aof/read/log_recovery_test
              tests/unit/aof/write/log_writer_fault_test tests/unit/eviction/queues_test)

# The library `holdfast`.
holdfast_unit(hot_execution "engine/acl/(selector|sessions|user)[.]")
holdfast_unit(hot_tier engine/config/config.cc engine/system_clock.cc)  # Requests call these two.
holdfast_unit(light_admin engine/acl/ engine/config/ engine/module/
              "engine/commands/(acl|cluster|module|server)/")
holdfast_unit(light_files aof/check/ engine/scratch/ "engine/[a-z_]+[.]" snapshot/checkpoint/
              snapshot/repair/ engine/persistence/directory/ "engine/persistence/[a-z_]+[.]")
holdfast_unit(hot_keyspace aof/ eviction/ "engine/(keyspace|mail|pubsub|resp|session|stats|support)/")
holdfast_unit(type_commands "engine/commands/(bloom|geo|json|set|sorted_set|stream)/")
holdfast_unit(hot_memtable memtable/)
holdfast_unit(hot_commands engine/commands/)
holdfast_unit(hot_execution engine/execution/)
holdfast_unit(hot_tier engine/core/ engine/tier/)
holdfast_unit(tables "snapshot/(compaction|compression|env|format|rdb|sstable)/")
holdfast_unit(rows snapshot/)
holdfast_unit(services engine/)

# The libraries and the program of the server.
holdfast_unit(net server/embed/ server/net/ server/tls/)
holdfast_unit(raft "server/cluster/(embed|log|move|peers|raft)/"
              "server/cluster/node/(log_flusher|raft_thread|store_thread)[.]")
holdfast_unit(light_server server/)

holdfast_unit(storage_tests "tests/unit/engine/(persistence|tier)/")
holdfast_unit(tests tests/)

# Sets `result` to the option that HOLDFAST_QUICK_BUILD adds for a unit of the product, if any.
function(holdfast_unit_option unit result)
  set(option "")
  if(HOLDFAST_QUICK_BUILD AND NOT unit MATCHES "^hot_|tests$")
    if(HOLDFAST_SANITIZE)
      set(option -O0)
    elseif(unit MATCHES "^light_")
      set(option -Og)
    endif()
  endif()
  set(${result} ${option} PARENT_SCOPE)
endfunction()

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
    foreach(unit pattern IN ZIP_LISTS HOLDFAST_UNITS HOLDFAST_UNIT_PATTERNS)
      if(path MATCHES "${pattern}")
        # Clang's analyzer looks into included sources only if the unit has this word in its name.
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP UnifiedSource_${unit})
        holdfast_unit_option(${unit} option)
        set(joined CMakeFiles/${target}.dir/Unity/unity_UnifiedSource_${unit}_cxx.cxx)
        set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/${joined} PROPERTIES
                                    COMPILE_OPTIONS "${option}")
        break()
      endif()
    endforeach()
  endforeach()
endfunction()
