# The program in which the swarm test embeds a store. It is built with the server, so that every
# build that can run the suites has it.
add_executable(swarm_host EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_DIR}/swarm_host.cc)
target_include_directories(swarm_host PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(swarm_host PRIVATE holdfast_net)
add_dependencies(holdfast_programs swarm_host)
