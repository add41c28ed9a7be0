# Holdfast: a durable, Redis-compatible data store. One library (`holdfast`) holds everything an
# embedder needs; `holdfast-server` and `aof-check` are thin mains on it. docs/install.md describes
# the targets and the options.
cmake_minimum_required(VERSION 3.25)
set(parent_version "${CMAKE_PROJECT_VERSION}")  # for cmake/subproject.cmake
project(holdfast VERSION 0.7.0 LANGUAGES CXX)

option(HOLDFAST_PROGRAMS "build holdfast-server and aof-check" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_LISTEN "build holdfast::server and hf_listen, which need Asio" ON)
option(HOLDFAST_INSTALL "let cmake --install install Holdfast" ${PROJECT_IS_TOP_LEVEL})

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
else()
  include(cmake/subproject.cmake)
endif()
include(cmake/toolchain.cmake)
include(cmake/dependencies.cmake)
include(cmake/libraft.cmake)

# A parent project compiles only the libraries that it links, unless it also installs them.
set(on_demand "")
if(NOT PROJECT_IS_TOP_LEVEL AND NOT HOLDFAST_INSTALL AND NOT HOLDFAST_PROGRAMS)
  set(on_demand EXCLUDE_FROM_ALL)
endif()
add_subdirectory(engine ${on_demand})
add_subdirectory(server ${on_demand})
if(HOLDFAST_PROGRAMS)
  add_subdirectory(tools)
  # The programs without the libraries for embedders, which the suites do not need.
  add_custom_target(holdfast_programs)
  add_dependencies(holdfast_programs holdfast-server aof-check config_rows)
endif()
if(HOLDFAST_INSTALL)
  include(cmake/install.cmake)
endif()
if(HOLDFAST_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(HOLDFAST_BENCH)
  add_subdirectory(bench)
endif()
