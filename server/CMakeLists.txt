# holdfast_net serves clients and leaves the process alone. holdfast_process controls the process:
# signals, resource limits, the OOM score, the pid file and the server's log. holdfast_cluster runs
# a node of a cluster. holdfast_monitor serves `metrics-port`, and only the server links it.

if(NOT HOLDFAST_LISTEN)
  # The shared library exports the same functions in every configuration.
  if(TARGET holdfast_shared)
    target_sources(holdfast_shared PRIVATE without_listen.cc)
    target_include_directories(holdfast_shared PRIVATE ${PROJECT_SOURCE_DIR})
  endif()
  return()
endif()

# What every source that includes Asio is compiled with. Asio's namespace is renamed, because a host
# program may use another version of it. Asio asks whether there is aligned_alloc before a source has
# included a header of the standard library, or after: the answer must not depend on that, since one
# source frees what another took.
add_library(holdfast_asio INTERFACE)
target_include_directories(holdfast_asio INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(holdfast_asio SYSTEM INTERFACE ${HOLDFAST_ASIO_INCLUDE_DIR})
target_compile_definitions(holdfast_asio INTERFACE ASIO_STANDALONE ASIO_NO_DEPRECATED
                                                   ASIO_HAS_STD_ALIGNED_ALLOC asio=holdfast_asio)
if(HOLDFAST_SANITIZE MATCHES thread)
  # TSan does not know fences and g++ refuses them there; Asio's queues have mutexes as well.
  target_compile_definitions(holdfast_asio INTERFACE ASIO_DISABLE_FENCED_BLOCK)
endif()

file(GLOB_RECURSE NET_SOURCES CONFIGURE_DEPENDS net/*.cc tls/*.cc embed/*.cc)
add_library(holdfast_net_objects OBJECT ${NET_SOURCES})
holdfast_join(holdfast_net_objects)
set_target_properties(holdfast_net_objects PROPERTIES CXX_VISIBILITY_PRESET hidden)
target_include_directories(holdfast_net_objects PRIVATE ${PROJECT_SOURCE_DIR}/engine/include)
target_link_libraries(holdfast_net_objects PRIVATE holdfast_asio fmt::fmt OpenSSL::SSL)

add_library(holdfast_net STATIC $<TARGET_OBJECTS:holdfast_net_objects>)
add_library(holdfast::server ALIAS holdfast_net)
set_target_properties(holdfast_net PROPERTIES EXPORT_NAME server)
target_link_libraries(holdfast_net PUBLIC holdfast PRIVATE fmt::fmt OpenSSL::SSL)
if(TARGET holdfast_shared)
  target_sources(holdfast_shared PRIVATE $<TARGET_OBJECTS:holdfast_net_objects>)
  target_link_libraries(holdfast_shared PRIVATE OpenSSL::SSL)
endif()

# Only this source depends on whether libraft's header is there. Nothing links libraft.
if(HOLDFAST_CLUSTER)
  set_source_files_properties(cluster/raft/libraft.cc PROPERTIES
    COMPILE_DEFINITIONS HF_WITH_LIBRAFT COMPILE_OPTIONS "-idirafter;${HOLDFAST_RAFT_INCLUDE_DIR}")
endif()
file(GLOB_RECURSE CLUSTER_SOURCES CONFIGURE_DEPENDS cluster/*.cc)
file(GLOB CLUSTER_CLI_SOURCES CONFIGURE_DEPENDS cluster/cli/*.cc)
list(REMOVE_ITEM CLUSTER_SOURCES ${CLUSTER_CLI_SOURCES})
add_library(holdfast_cluster_objects OBJECT ${CLUSTER_SOURCES})
holdfast_join(holdfast_cluster_objects)
set_target_properties(holdfast_cluster_objects PROPERTIES CXX_VISIBILITY_PRESET hidden)
target_include_directories(holdfast_cluster_objects PRIVATE ${PROJECT_SOURCE_DIR}/engine/include)
target_link_libraries(holdfast_cluster_objects PRIVATE holdfast_asio fmt::fmt)

add_library(holdfast_cluster STATIC $<TARGET_OBJECTS:holdfast_cluster_objects>)
add_library(holdfast::cluster ALIAS holdfast_cluster)
set_target_properties(holdfast_cluster PROPERTIES EXPORT_NAME cluster)
target_link_libraries(holdfast_cluster PUBLIC holdfast_net PRIVATE fmt::fmt ${CMAKE_DL_LIBS})
if(TARGET holdfast_shared)
  target_sources(holdfast_shared PRIVATE $<TARGET_OBJECTS:holdfast_cluster_objects>)
  target_link_libraries(holdfast_shared PRIVATE ${CMAKE_DL_LIBS})
endif()

# CI builds this target to check that the sources also compile without libraft.
if(HOLDFAST_TESTS)
  set(wrapper ${CMAKE_CURRENT_BINARY_DIR}/without_libraft.cc)
  file(CONFIGURE OUTPUT ${wrapper} CONTENT "#include \"server/cluster/raft/libraft.cc\"\n")
  add_library(without_libraft OBJECT EXCLUDE_FROM_ALL ${wrapper})
  target_include_directories(without_libraft PRIVATE ${PROJECT_SOURCE_DIR}/engine/include)
  target_link_libraries(without_libraft PRIVATE holdfast_asio fmt::fmt)
endif()

if(NOT HOLDFAST_PROGRAMS)
  return()
endif()

file(GLOB PROCESS_SOURCES CONFIGURE_DEPENDS process/*.cc)
add_library(holdfast_process STATIC ${PROCESS_SOURCES})
holdfast_join(holdfast_process)
target_link_libraries(holdfast_process PUBLIC holdfast holdfast_asio PRIVATE fmt::fmt)

file(GLOB PAGE_FILES CONFIGURE_DEPENDS monitor/page/*)
list(APPEND PAGE_FILES ${HOLDFAST_DYGRAPHS_DIR}/dygraph.min.js ${HOLDFAST_DYGRAPHS_DIR}/dygraph.min.css)
set(embed_files ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
add_custom_command(OUTPUT page_files.cc
                   COMMAND ${CMAKE_COMMAND} -DOUTPUT=page_files.cc "-DFILES=${PAGE_FILES}" -P ${embed_files}
                   DEPENDS ${PAGE_FILES} ${embed_files} VERBATIM)
file(GLOB MONITOR_SOURCES CONFIGURE_DEPENDS monitor/*.cc)
# Beast brings Boost's own copy of Asio, which must not meet ours in one source.
set_source_files_properties(monitor/http_message.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(holdfast_monitor STATIC ${MONITOR_SOURCES} ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
holdfast_join(holdfast_monitor)
target_include_directories(holdfast_monitor SYSTEM PRIVATE ${HOLDFAST_BOOST_INCLUDE_DIR}
                                                           ${HOLDFAST_JSON_INCLUDE_DIR})
target_link_libraries(holdfast_monitor PUBLIC holdfast_net holdfast_process PRIVATE fmt::fmt)

# The linker keeps the first copy of each inline function, so the fully optimized objects come first.
set(hot_objects "$<FILTER:$<TARGET_OBJECTS:holdfast_objects>,EXCLUDE,UnifiedSource_light_>"
                $<TARGET_OBJECTS:holdfast_net_objects>
                "$<FILTER:$<TARGET_OBJECTS:holdfast_cluster_objects>,EXCLUDE,UnifiedSource_light_>")
add_executable(holdfast-server ${hot_objects} main.cc allocator.cc backtrace.cc crash_report.cc
                               node_service.cc signal_stack.cc stderr_tail.cc ${CLUSTER_CLI_SOURCES})
holdfast_join(holdfast-server)
target_link_libraries(holdfast-server PRIVATE holdfast_cluster holdfast_monitor holdfast_process
                                              fmt::fmt)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_library(holdfast_rocksdb_hash OBJECT avx2_hash.cc rocksdb_hash.cc)
  set_source_files_properties(avx2_hash.cc PROPERTIES COMPILE_OPTIONS -mavx2)
  target_compile_definitions(holdfast_rocksdb_hash PRIVATE XXH_INLINE_ALL
                             $<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS=1>)
  target_include_directories(holdfast_rocksdb_hash PRIVATE ${PROJECT_SOURCE_DIR})
  target_include_directories(holdfast_rocksdb_hash SYSTEM PRIVATE ${HOLDFAST_XXHASH_INCLUDE_DIR})
  target_link_libraries(holdfast-server PRIVATE holdfast_rocksdb_hash)
endif()
# The server alone brings its own allocator; an embedder keeps the host program's malloc.
if(NOT HOLDFAST_SANITIZE)
  target_link_libraries(holdfast-server PRIVATE ${JEMALLOC_LIBRARY} ${CMAKE_DL_LIBS})
else()
  # A sanitizer reports invalid accesses itself, on signal stacks of its own.
  target_compile_definitions(holdfast-server PRIVATE HF_SANITIZED)
endif()
