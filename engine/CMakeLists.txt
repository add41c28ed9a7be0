# The one library: every layer below the server. Sources are found by folder, so that a new file in
# a layer needs no edit here; the layer rules themselves are checked by tests/layout.
file(GLOB_RECURSE HOLDFAST_SOURCES CONFIGURE_DEPENDS
     ${PROJECT_SOURCE_DIR}/memtable/*.cc ${PROJECT_SOURCE_DIR}/eviction/*.cc
     ${PROJECT_SOURCE_DIR}/aof/*.cc ${PROJECT_SOURCE_DIR}/snapshot/*.cc
     ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)

# Compiled once, packed twice. Symbols are hidden: only the C API leaves the shared library.
add_library(holdfast_objects OBJECT ${HOLDFAST_SOURCES})
holdfast_join(holdfast_objects)
# xxHash is compiled into the files that use it, so programs do not have to link it. With little
# optimization, g++ cannot inline what its hints demand. The JSON parser needs no streams here.
target_compile_definitions(holdfast_objects PRIVATE HF_VERSION="${PROJECT_VERSION}" JSON_NO_IO
                           XXH_INLINE_ALL $<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS=1>)
set_target_properties(holdfast_objects PROPERTIES CXX_VISIBILITY_PRESET hidden)
target_include_directories(holdfast_objects PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include
                                            PRIVATE ${PROJECT_SOURCE_DIR})
target_include_directories(holdfast_objects SYSTEM PRIVATE ${HOLDFAST_XXHASH_INCLUDE_DIR}
                                                           ${HOLDFAST_JSON_INCLUDE_DIR})
target_link_libraries(holdfast_objects PUBLIC Threads::Threads PRIVATE fmt::fmt OpenSSL::Crypto)

# The linker keeps the first copy of each inline function, so lightly optimized objects come last.
set(objects "$<FILTER:$<TARGET_OBJECTS:holdfast_objects>,EXCLUDE,UnifiedSource_light_>"
            "$<FILTER:$<TARGET_OBJECTS:holdfast_objects>,INCLUDE,UnifiedSource_light_>")
set(HOLDFAST_OBJECTS ${objects} PARENT_SCOPE)

# What the server, the tools, the tests and C++ embedders link.
add_library(holdfast STATIC ${objects})
add_library(holdfast::cpp ALIAS holdfast)
add_library(holdfast::holdfast ALIAS holdfast)
set_target_properties(holdfast PROPERTIES EXPORT_NAME cpp)
target_compile_features(holdfast PUBLIC cxx_std_23)  # the headers use std::expected
target_link_libraries(holdfast PUBLIC Threads::Threads)
# What other languages load (ctypes, Node): it keeps the host program's malloc.
set(HOLDFAST_LIBRARIES holdfast)
if(NOT HOLDFAST_SANITIZE)
  add_library(holdfast_shared SHARED ${objects})
  add_library(holdfast::c ALIAS holdfast_shared)
  target_link_libraries(holdfast_shared PRIVATE Threads::Threads)
  set_target_properties(holdfast_shared PROPERTIES OUTPUT_NAME holdfast EXPORT_NAME c
                        VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR})
  # The C API and nothing else: not even the standard library's templates, whose namespace is visible.
  set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
  # It stays when it is unloaded: an exit handler of its may be left (snapshot/env/timer_thread.h).
  target_link_options(holdfast_shared PRIVATE -Wl,--no-undefined -Wl,-z,nodelete
                                              -Wl,--version-script=${exports})
  set_target_properties(holdfast_shared PROPERTIES LINK_DEPENDS ${exports})
  list(APPEND HOLDFAST_LIBRARIES holdfast_shared)
endif()
foreach(library ${HOLDFAST_LIBRARIES})
  target_include_directories(${library} PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
  # cmake/install.cmake lists the same libraries for pkg-config.
  target_link_libraries(${library} PRIVATE fmt::fmt OpenSSL::Crypto holdfast::lib_isal
                                           holdfast::lib_lzf holdfast::lib_yaml holdfast::lib_lua
                                           holdfast::lib_rocksdb holdfast::lib_zstd holdfast::lib_lz4
                                           holdfast::lib_re2 ${CMAKE_DL_LIBS})
endforeach()
