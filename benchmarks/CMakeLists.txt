# All programs are at <build>/benchmarks/<name>.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/benchmarks)

# kvorum_benchmark(<name> SOURCES ... DEPENDS ...)
function(kvorum_benchmark name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE kvorum_options ${ARG_DEPENDS})
endfunction()

find_package(benchmark QUIET)
if(benchmark_FOUND)
  kvorum_benchmark(resp_bench SOURCES micro/resp_bench.cc DEPENDS kvorum_resp benchmark::benchmark)
  kvorum_benchmark(wal_bench SOURCES micro/wal_bench.cc DEPENDS kvorum_storage benchmark::benchmark)
  kvorum_benchmark(apply_bench SOURCES micro/apply_bench.cc
    DEPENDS kvorum_command benchmark::benchmark)
  kvorum_benchmark(store_bench SOURCES micro/store_bench.cc
    DEPENDS kvorum_storage kvorum_command benchmark::benchmark)
else()
  message(STATUS "Google Benchmark not found: no micro-benchmarks")
endif()

# The load generators of the scenarios. They speak the protocols of Redis and etcd.
add_library(load_common OBJECT load/load_sockets.cc)
target_link_libraries(load_common PUBLIC kvorum_options kvorum_base kvorum_resp kvorum_grpc
  kvorum_protobuf)

kvorum_benchmark(load SOURCES load/load.cc load/load_etcd.cc load/load_redis.cc DEPENDS load_common)
kvorum_benchmark(command_load
  SOURCES load/command_load.cc load/command_step.cc load/reply_scanner.cc DEPENDS load_common)
kvorum_benchmark(cache_load SOURCES load/cache_load.cc load/reply_scanner.cc DEPENDS load_common)
kvorum_benchmark(watch_load
  SOURCES load/watch_load.cc load/watch_load_check.cc load/watch_load_etcd.cc
    load/watch_load_redis.cc load/watch_load_resume.cc load/watch_load_run.cc
  DEPENDS load_common)
find_package(Boost 1.74 CONFIG REQUIRED)
kvorum_benchmark(etcd_load
  SOURCES load/etcd/connections.cc load/etcd/grpc_link.cc load/etcd/json_link.cc
    load/etcd/leases.cc load/etcd/main.cc load/etcd/run.cc load/etcd/workloads.cc
  DEPENDS load_common kvorum_net Boost::headers)

kvorum_benchmark(delay_line SOURCES load/delay_line.cc DEPENDS kvorum_base)

# The host program of `embedded`. Like most programs, it uses the allocator of the C library.
add_executable(embedded_load load/embedded_load.cc)
target_link_libraries(embedded_load PRIVATE kvorum_embedded)

# The slow disk of `mixed`, which is loaded into kvorum and its peers.
add_library(slow_sync SHARED load/slow_sync.cc)
target_link_libraries(slow_sync PRIVATE kvorum_options ${CMAKE_DL_LIBS})
set_target_properties(slow_sync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/benchmarks)
