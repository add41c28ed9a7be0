# A project that uses Holdfast. The tests copy it out of the checkout before they build it. It sets
# no language standard and no build type. With -DLANGUAGES=C it is a project without C++, and with
# -DREPOSITORY=URL it fetches Holdfast instead of looking for an installed one.
cmake_minimum_required(VERSION 3.25)
set(LANGUAGES C CXX CACHE STRING "the languages of the project")
project(consumer LANGUAGES ${LANGUAGES})

if(REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(holdfast GIT_REPOSITORY ${REPOSITORY} GIT_TAG ${REVISION})
  FetchContent_MakeAvailable(holdfast)
else()
  # A project that asks for a released version must also accept a later one.
  find_package(holdfast 0.3 REQUIRED ${COMPONENTS})
endif()

add_executable(c_program c_program.c)
target_link_libraries(c_program PRIVATE holdfast::c)
install(TARGETS c_program)

if(CXX IN_LIST LANGUAGES)
  foreach(name holdfast holdfast::holdfast)
    if(NOT TARGET ${name})
      message(FATAL_ERROR "The target ${name} is missing.")
    endif()
  endforeach()
  add_executable(cpp_program cpp_program.cc)
  target_link_libraries(cpp_program PRIVATE holdfast::cpp)
  add_executable(server_program server_program.cc)
  target_link_libraries(server_program PRIVATE holdfast::server)
endif()
