# How Holdfast behaves inside another project (add_subdirectory, FetchContent). Everything here
# applies to Holdfast's own directories only.

# project() publishes Holdfast's version as that of the whole build if the parent has none.
if(NOT parent_version)
  foreach(part "" _MAJOR _MINOR _PATCH _TWEAK)
    unset(CMAKE_PROJECT_VERSION${part} CACHE)
  endforeach()
endif()

# The parent's include directories are inherited, and may have headers with the same paths as ours.
include_directories(BEFORE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/engine/include)
set(CMAKE_UNITY_BUILD OFF)  # cmake/units.cmake knows which sources can be compiled together.

# CMake's default is no optimization, which makes the store several times slower. A build type or an
# -O option of the parent's is the user's choice, and is respected.
get_directory_property(inherited_options COMPILE_OPTIONS)
if(NOT "${CMAKE_CXX_FLAGS};${inherited_options}" MATCHES "(^|[ ;:])-O")
  add_compile_options($<$<CONFIG:>:-O2>)
  add_compile_definitions($<$<CONFIG:>:NDEBUG>)
endif()
