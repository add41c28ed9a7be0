# Adds the shared library to the Python package. pyproject.toml has CMake include this file directly
# after project().

install(FILES $<TARGET_FILE:holdfast_shared> DESTINATION holdfast RENAME libholdfast.so
        COMPONENT python)

# A warning of a compiler that the project is not tested with must not stop an installation.
if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^12\\."))
  set(HOLDFAST_WERROR OFF CACHE BOOL "treat warnings as errors")
endif()
