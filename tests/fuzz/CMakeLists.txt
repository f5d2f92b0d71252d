# kvorum_fuzz(<name> SOURCES ... [DEPENDS ...] [MUTATIONS <n>])
#
# A fuzz target for a parser of untrusted input. The sources define LLVMFuzzerTestOneInput; the
# seeds are the files in corpus/<name without _fuzz>. With KVORUM_FUZZ (Clang), the target is a
# libFuzzer program, and ctest runs the corpus and then searches for a short time (label fuzz).
# Otherwise, all targets are part of one program, fuzz_replay. It runs each seed and <n> mutations of
# it, which are always the same (labels fuzz and unit), so that every build tests the target.

set(KVORUM_FUZZ_SECONDS 10 CACHE STRING "How long each fuzzer searches")
if(KVORUM_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES Clang)
    message(FATAL_ERROR "KVORUM_FUZZ needs Clang: -DCMAKE_CXX_COMPILER=clang++")
  endif()
  # The modules under test report their coverage to libFuzzer. Only parsers also report what they
  # compare, because that would slow down all other tests of this tree.
  foreach(module resp config rdb peer grpc client checks http dns consul import cli agent_files)
    target_compile_options(kvorum_${module} PRIVATE -fsanitize=fuzzer-no-link)
  endforeach()
  foreach(module etcd etcd_api protobuf)
    target_compile_options(kvorum_${module} PRIVATE -fsanitize=fuzzer-no-link)
  endforeach()
  foreach(module base storage net state command replica)
    target_compile_options(kvorum_${module} PRIVATE
      -fsanitize-coverage=inline-8bit-counters,pc-table)
  endforeach()
elseif(KVORUM_SANITIZE)
  return()  # libFuzzer runs with the same sanitizers, the same seeds and more mutations
else()
  add_executable(fuzz_replay replay_main.cc)
  kvorum_compile_as(fuzz_replay test)
  target_link_libraries(fuzz_replay PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(fuzz_replay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
endif()

function(kvorum_fuzz name)
  cmake_parse_arguments(ARG "" "MUTATIONS" "SOURCES;DEPENDS" ${ARGN})
  if(NOT ARG_MUTATIONS)
    set(ARG_MUTATIONS 1000)
  endif()
  string(REGEX REPLACE "_fuzz$" "" seeds ${name})
  set(seeds ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${seeds})
  set(found ${CMAKE_BINARY_DIR}/fuzz/${name}.corpus)

  set(test ${KVORUM_TEST_PREFIX}${name})
  if(KVORUM_FUZZ)
    add_executable(${name} ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE kvorum_options ${ARG_DEPENDS})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    file(MAKE_DIRECTORY ${found})
    add_test(NAME ${test} COMMAND ${name} -max_total_time=${KVORUM_FUZZ_SECONDS} -seed=20
      -timeout=30 -rss_limit_mb=2048 -print_final_stats=1
      -artifact_prefix=${CMAKE_BINARY_DIR}/fuzz/${name}. ${found} ${seeds})
    set_tests_properties(${test} PROPERTIES TIMEOUT 300 PROCESSORS 2 LABELS fuzz)
  else()
    target_sources(fuzz_replay PRIVATE ${ARG_SOURCES})
    target_link_libraries(fuzz_replay PRIVATE ${ARG_DEPENDS})
    set_source_files_properties(${ARG_SOURCES} PROPERTIES
      COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=${name})
    target_link_options(fuzz_replay PRIVATE LINKER:--export-dynamic-symbol=${name})
    add_test(NAME ${test} COMMAND fuzz_replay ${name} --mutations=${ARG_MUTATIONS}
      --failed=${CMAKE_BINARY_DIR}/fuzz/${name}.failed ${seeds})
    set_tests_properties(${test} PROPERTIES TIMEOUT 300 PROCESSORS 2 LABELS "fuzz;unit")
  endif()
endfunction()

kvorum_fuzz(request_parser_fuzz SOURCES request_parser_fuzz.cc DEPENDS kvorum_resp MUTATIONS 5000)
kvorum_fuzz(config_fuzz SOURCES config_fuzz.cc DEPENDS kvorum_config MUTATIONS 400)
kvorum_fuzz(wal_fuzz SOURCES wal_fuzz.cc DEPENDS kvorum_fault_file_system MUTATIONS 5000)
kvorum_fuzz(peer_fuzz SOURCES peer_fuzz.cc DEPENDS kvorum_peer MUTATIONS 5000)
kvorum_fuzz(users_fuzz SOURCES users_fuzz.cc DEPENDS command_testing MUTATIONS 5000)
kvorum_fuzz(rdb_fuzz SOURCES rdb_fuzz.cc DEPENDS command_testing MUTATIONS 5000)
kvorum_fuzz(etcd_fuzz SOURCES etcd_fuzz.cc DEPENDS command_testing MUTATIONS 1000)
kvorum_fuzz(etcd_gateway_fuzz SOURCES etcd_gateway_fuzz.cc DEPENDS kvorum_etcd MUTATIONS 1000)
kvorum_fuzz(instance_fuzz SOURCES instance_fuzz.cc DEPENDS kvorum_checks MUTATIONS 2000)
kvorum_fuzz(http_fuzz SOURCES http_fuzz.cc DEPENDS kvorum_http MUTATIONS 2000)
kvorum_fuzz(grpc_fuzz SOURCES grpc_fuzz.cc DEPENDS kvorum_grpc MUTATIONS 1000)
kvorum_fuzz(dns_fuzz SOURCES dns_fuzz.cc DEPENDS kvorum_dns MUTATIONS 2000)
kvorum_fuzz(dns_update_fuzz SOURCES dns_update_fuzz.cc DEPENDS kvorum_dns MUTATIONS 2000)
kvorum_fuzz(consul_fuzz SOURCES consul_fuzz.cc DEPENDS kvorum_consul MUTATIONS 1000)
kvorum_fuzz(redis_import_fuzz SOURCES redis_import_fuzz.cc DEPENDS kvorum_import MUTATIONS 2000)
kvorum_fuzz(etcd_snapshot_fuzz SOURCES etcd_snapshot_fuzz.cc DEPENDS kvorum_import MUTATIONS 2000)
kvorum_fuzz(import_file_fuzz SOURCES import_file_fuzz.cc DEPENDS kvorum_import MUTATIONS 1000)
kvorum_fuzz(backup_stream_fuzz SOURCES backup_stream_fuzz.cc DEPENDS kvorum_replica MUTATIONS 5000)
kvorum_fuzz(template_fuzz SOURCES template_fuzz.cc DEPENDS kvorum_cli MUTATIONS 2000)
kvorum_fuzz(consul_kv_fuzz SOURCES consul_kv_fuzz.cc DEPENDS kvorum_consul MUTATIONS 2000)
kvorum_fuzz(agent_files_fuzz SOURCES agent_files_fuzz.cc DEPENDS kvorum_agent_files MUTATIONS 2000)
