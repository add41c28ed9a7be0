# Each NAME_fuzz.cc is a libFuzzer target. The fuzz presets build the fuzzers (tools/dev/fuzz runs
# them); every other preset replays seeds/NAME through the same code as an ordinary test.
file(GLOB sources CONFIGURE_DEPENDS *_fuzz.cc)
set(script_sources script_check.cc ../unit/engine/script/script_fixture.cc)

# One program replays the seeds of all targets, so their sources can be compiled in a few units.
if(NOT HOLDFAST_FUZZ)
  # The product comes first, so that the linker keeps its optimized copies of inline functions.
  add_executable(fuzz_replay ${HOLDFAST_OBJECTS} replay_main.cc ${sources} ${script_sources})
  holdfast_join(fuzz_replay)
  target_compile_definitions(fuzz_replay PRIVATE LLVMFuzzerTestOneInput=HF_REPLAYED_TARGET)
  target_compile_options(fuzz_replay PRIVATE "SHELL:-include tests/fuzz/replayed_targets.h")
  target_link_libraries(fuzz_replay PRIVATE holdfast_cluster holdfast_monitor holdfast_sim fmt::fmt)
  foreach(source ${sources})
    string(REGEX REPLACE "^.*/(.*)_fuzz[.]cc$" "\\1" name ${source})
    add_test(NAME fuzz.${name} COMMAND fuzz_replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/seeds/${name})
    set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT 1800)
  endforeach()
  set_tests_properties(fuzz.commands PROPERTIES COST 50)
  return()
endif()

# Targets named script_* run scripts. The fuzz presets compile no more for them than scripts need:
# with all that is instrumented there, the whole engine takes far longer.
# The linker takes only those files of engine/support that the scripts use.
file(GLOB needed CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/engine/script/*.cc
                                   ${PROJECT_SOURCE_DIR}/engine/script/libraries/*.cc
                                   ${PROJECT_SOURCE_DIR}/engine/support/*.cc)
list(APPEND needed ${PROJECT_SOURCE_DIR}/memtable/memory.cc)
add_library(fuzz_scripts STATIC ${script_sources} ${needed})
target_include_directories(fuzz_scripts PRIVATE ${PROJECT_SOURCE_DIR}
                                                ${PROJECT_SOURCE_DIR}/engine/include)
target_link_libraries(fuzz_scripts PRIVATE OpenSSL::Crypto holdfast::lib_lua)

foreach(source ${sources})
  cmake_path(GET source STEM target)
  string(REGEX REPLACE "_fuzz$" "" name ${target})
  add_executable(${target} ${source})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  if(name MATCHES "^script_")
    target_link_libraries(${target} PRIVATE fuzz_scripts)
  elseif(name STREQUAL "http_request")
    target_link_libraries(${target} PRIVATE holdfast_monitor)
  elseif(name MATCHES "^(group_messages|move_stream|peer_wire)$")
    target_link_libraries(${target} PRIVATE holdfast_cluster holdfast_asio holdfast_sim fmt::fmt)
  elseif(name MATCHES "^(group_texts|redis_nodes)$")
    target_link_libraries(${target} PRIVATE holdfast_cluster)
  elseif(name STREQUAL "tunnel_frames" OR name STREQUAL "twin_messages")
    target_link_libraries(${target} PRIVATE holdfast_net)
  else()
    target_link_libraries(${target} PRIVATE holdfast holdfast_sim fmt::fmt)
  endif()
  target_link_options(${target} PRIVATE -fsanitize=fuzzer)
endforeach()
