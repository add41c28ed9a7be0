# Adds the shared library to the Python package. pyproject.toml has CMake include this file directly
# after project().

# tools/build-wheel names a library that it has built already, and builds this empty target instead.
if(HOLDFAST_WHEEL_LIBRARY)
  file(REAL_PATH ${HOLDFAST_WHEEL_LIBRARY} wheel_library)
  add_custom_target(holdfast_wheel_library)
else()
  set(wheel_library $<TARGET_FILE:holdfast_shared>)
endif()
install(FILES ${wheel_library} DESTINATION holdfast RENAME libholdfast.so COMPONENT python)
