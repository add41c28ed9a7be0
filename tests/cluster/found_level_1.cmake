# The program with which tests found a cluster of level 1. It is built with the server, so that
# every build that can run the suites has it.
add_executable(found_level_1 EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_DIR}/found_level_1.cc)
target_include_directories(found_level_1 PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(found_level_1 PRIVATE holdfast_cluster holdfast_asio fmt::fmt)
add_dependencies(holdfast_programs found_level_1)
