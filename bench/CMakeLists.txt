find_package(benchmark REQUIRED)
file(GLOB BENCH_SOURCES CONFIGURE_DEPENDS *.cc)
add_custom_target(benchmarks)
foreach(source ${BENCH_SOURCES})
  cmake_path(GET source STEM name)
  add_executable(${name} ${source})
  add_dependencies(benchmarks ${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE holdfast benchmark::benchmark fmt::fmt ${JEMALLOC_LIBRARY} ${CMAKE_DL_LIBS})
endforeach()

# The stores that compare_embedded_bench measures beside Holdfast.
target_link_libraries(compare_embedded_bench PRIVATE rocksdb lmdb sqlite3)
