# Adds the shared library to the Python package. pyproject.toml has CMake include this file directly
# after project().

install(FILES $<TARGET_FILE:holdfast_shared> DESTINATION holdfast RENAME libholdfast.so
        COMPONENT python)
