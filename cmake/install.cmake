# What `cmake --install` installs. The installed files refer to each other by relative paths, so the
# prefix can be moved afterwards. The components are `programs`, `runtime` (the shared library),
# `headers` and `development` (the static libraries and the files for CMake and pkg-config).
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
set(generated ${PROJECT_BINARY_DIR}/package)

# Keeps those of the targets in the list that this configuration has. If one of them has not been
# built, the installation stops before it has copied anything.
function(holdfast_require_built list_name component)
  set(present "")
  foreach(target IN LISTS ${list_name})
    if(TARGET ${target})
      list(APPEND present ${target})
      install(CODE "if(NOT EXISTS \"$<TARGET_FILE:${target}>\")
          message(FATAL_ERROR \"Nothing was installed, because ${target} has not been built. \"
                              \"Run this first: cmake --build ${CMAKE_BINARY_DIR}\")
        endif()" COMPONENT ${component})
    endif()
  endforeach()
  set(${list_name} "${present}" PARENT_SCOPE)
endfunction()

function(holdfast_install_pkg_config pc_name pc_description pc_cflags pc_libs)
  set(prefix ${CMAKE_INSTALL_PREFIX})
  file(RELATIVE_PATH pc_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${prefix})
  string(REGEX REPLACE "/$" "" pc_prefix ${pc_prefix})
  file(RELATIVE_PATH pc_libdir ${prefix} ${CMAKE_INSTALL_FULL_LIBDIR})
  file(RELATIVE_PATH pc_includedir ${prefix} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
  configure_file(${PROJECT_SOURCE_DIR}/cmake/library.pc.in ${generated}/${pc_name}.pc @ONLY)
  install(FILES ${generated}/${pc_name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
          COMPONENT development)
endfunction()

set(programs holdfast-server aof-check)
set(shared_library holdfast_shared)
set(static_libraries holdfast holdfast_net holdfast_cluster)
holdfast_require_built(programs programs)
holdfast_require_built(shared_library runtime)
holdfast_require_built(static_libraries development)

if(programs)
  install(TARGETS ${programs} COMPONENT programs)
endif()
install(DIRECTORY ${PROJECT_SOURCE_DIR}/engine/include/holdfast TYPE INCLUDE COMPONENT headers)

if(shared_library)
  install(TARGETS holdfast_shared EXPORT holdfast-c-targets
          LIBRARY COMPONENT runtime NAMELINK_COMPONENT development
          INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  install(EXPORT holdfast-c-targets NAMESPACE holdfast:: DESTINATION ${package_folder}
          COMPONENT development)
  holdfast_install_pkg_config(holdfast "Embedded Redis-compatible data store: the C API" ""
                              -lholdfast)
endif()

install(TARGETS ${static_libraries} EXPORT holdfast-cpp-targets ARCHIVE COMPONENT development
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT holdfast-cpp-targets NAMESPACE holdfast:: DESTINATION ${package_folder}
        COMPONENT development)
# With -lholdfast, the linker would choose the shared library, which exports only the C API. The
# dependencies are not listed under Requires, because programs need none of their compiler options.
set(cpp_libs "-l:libholdfast.a -lfmt -lcrypto -lisal -llzf -lyaml -llua5.1-c++ -lrocksdb -lzstd -llz4 -lre2 -ldl -pthread")
holdfast_install_pkg_config(holdfast-cpp "Embedded Redis-compatible data store: the C++ API"
                            " -std=gnu++23" "${cpp_libs}")
if(TARGET holdfast_net)
  holdfast_install_pkg_config(holdfast-server
                              "Embedded Redis-compatible data store: the C++ API with Listen"
                              " -std=gnu++23" "-l:libholdfast_net.a -lssl ${cpp_libs}")
  holdfast_install_pkg_config(holdfast-cluster
                              "Embedded Redis-compatible data store: the C++ API with clusters"
                              " -std=gnu++23"
                              "-l:libholdfast_cluster.a -l:libholdfast_net.a -lssl ${cpp_libs}")
endif()

# A program that was written for an earlier version works with this one.
write_basic_package_version_file(${generated}/holdfast-config-version.cmake
                                 VERSION ${PROJECT_VERSION} COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_SOURCE_DIR}/cmake/holdfast-config.cmake
              ${PROJECT_SOURCE_DIR}/cmake/libraries.cmake ${generated}/holdfast-config-version.cmake
        DESTINATION ${package_folder} COMPONENT development)
