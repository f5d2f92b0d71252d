# kvorum_benchmark(<name> SOURCES ... [DEPENDS ...]): a Google Benchmark program at
# <build>/benchmarks/<name>. Left out when the library, a source file or a module is not there.
find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  message(STATUS "Google Benchmark not found: no micro-benchmarks")
endif()

function(kvorum_benchmark name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  if(NOT benchmark_FOUND)
    return()
  endif()
  foreach(source ${ARG_SOURCES})
    if(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${source})
      return()
    endif()
  endforeach()
  foreach(module ${ARG_DEPENDS})
    if(NOT TARGET ${module})
      return()
    endif()
  endforeach()
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE kvorum_options ${ARG_DEPENDS} benchmark::benchmark)
  set_target_properties(${name} PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/benchmarks)
endfunction()

kvorum_benchmark(resp_bench SOURCES resp_bench.cc DEPENDS kvorum_resp)
kvorum_benchmark(wal_bench SOURCES wal_bench.cc DEPENDS kvorum_storage)
kvorum_benchmark(apply_bench SOURCES apply_bench.cc DEPENDS kvorum_command)
kvorum_benchmark(store_bench SOURCES store_bench.cc DEPENDS kvorum_storage kvorum_command)

# The load generators of `run --nodes 3` and of `watch`, at <build>/benchmarks. Their halves for etcd
# need nghttp2.
pkg_check_modules(NGHTTP2 QUIET IMPORTED_TARGET libnghttp2)
if(NOT NGHTTP2_FOUND)
  message(STATUS "nghttp2 not found: load generators are built without their halves for etcd")
endif()
add_library(load_common OBJECT cpu_time.cc load_sockets.cc)
target_link_libraries(load_common PRIVATE kvorum_options kvorum_base)
if(NGHTTP2_FOUND)
  target_sources(load_common PRIVATE grpc_connection.cc protobuf.cc)
  target_link_libraries(load_common PUBLIC PkgConfig::NGHTTP2)
endif()

# load_generator(<name> SOURCES ... ETCD <its half for etcd> WITHOUT_ETCD <what takes its place>)
function(load_generator name)
  cmake_parse_arguments(ARG "" "ETCD;WITHOUT_ETCD" "SOURCES" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE kvorum_options kvorum_base kvorum_resp load_common)
  if(NGHTTP2_FOUND)
    target_sources(${name} PRIVATE ${ARG_ETCD})
  else()
    target_sources(${name} PRIVATE ${ARG_WITHOUT_ETCD})
  endif()
  set_target_properties(${name} PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/benchmarks)
endfunction()

load_generator(load
  SOURCES load.cc load_redis.cc
  ETCD load_etcd.cc
  WITHOUT_ETCD load_without_etcd.cc)
load_generator(watch_load
  SOURCES watch_load.cc watch_load_run.cc watch_load_check.cc watch_load_redis.cc
  ETCD watch_load_etcd.cc
  WITHOUT_ETCD watch_load_without_etcd.cc)

# The host program of `embedded`. Like most programs, it uses the allocator of the C library.
add_executable(embedded_load embedded_load.cc)
target_link_libraries(embedded_load PRIVATE kvorum_embedded)
set_target_properties(embedded_load PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/benchmarks)
