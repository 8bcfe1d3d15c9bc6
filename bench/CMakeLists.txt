# Every bench/*.cpp registers its cases with Google Benchmark; all of them make one program, since linking is what costs
# here and a filter (`./dev bench micro --benchmark_filter=crc`) chooses.
find_package(benchmark REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
if(sources)
  add_executable(bench_micro EXCLUDE_FROM_ALL ${sources})
  target_link_libraries(bench_micro PRIVATE braid_model braid_config braid_codecs braid_persistence braid_runtime
    braid_cluster braid_actors braid_connect benchmark::benchmark benchmark::benchmark_main)
  add_custom_target(braid_bench DEPENDS bench_micro)
endif()
add_subdirectory(peers)
