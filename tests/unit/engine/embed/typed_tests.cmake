# The tests of the typed commands call hundreds of inline functions, which are slow to optimize. They
# are compiled without optimization. The definition keeps cmake/join.cmake from joining them with
# other sources, which would discard the option.
set_source_files_properties(
  ${CMAKE_CURRENT_LIST_DIR}/typed_command_test.cc ${CMAKE_CURRENT_LIST_DIR}/typed_functions_test.cc
  PROPERTIES COMPILE_OPTIONS -O0 COMPILE_DEFINITIONS HF_COMPILED_ALONE)

# This file starts no threads, so ThreadSanitizer has nothing to find in it.
if(HOLDFAST_SANITIZE STREQUAL "thread")
  set_source_files_properties(${CMAKE_CURRENT_LIST_DIR}/typed_functions_test.cc
                              PROPERTIES HEADER_FILE_ONLY ON)
endif()
