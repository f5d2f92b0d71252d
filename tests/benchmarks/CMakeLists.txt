# The scenarios run, and the sweep keeps up with the commands. Nothing here is timed.
if(TARGET kvorum AND NOT KVORUM_SANITIZE)
  kvorum_process_test(benchmarks.coverage SCRIPT sweep_test.py ARGUMENTS Coverage Plot SECONDS 1
    IMPORTS benchmarks/scenarios)
  kvorum_process_test(benchmarks.crowds SCRIPT crowds_test.py SECONDS 5
    IMPORTS benchmarks/scenarios LABELS long)
  if(KVORUM_BENCHMARKS)
    kvorum_process_test(benchmarks.cells SCRIPT sweep_test.py ARGUMENTS Cells SECONDS 15 LOAD 2
      IMPORTS benchmarks/scenarios
      LABELS long ENVIRONMENT KVORUM_COMMAND_LOAD=${CMAKE_BINARY_DIR}/benchmarks/command_load)
    kvorum_process_test(benchmarks.mixed SCRIPT mixed_test.py SECONDS 11 LOAD 2
      IMPORTS benchmarks/scenarios
      LABELS long ENVIRONMENT KVORUM_COMMAND_LOAD=${CMAKE_BINARY_DIR}/benchmarks/command_load)
    kvorum_process_test(benchmarks.cache SCRIPT cache_test.py SECONDS 12 LOAD 2
      IMPORTS benchmarks/scenarios
      LABELS long ENVIRONMENT KVORUM_CACHE_LOAD=${CMAKE_BINARY_DIR}/benchmarks/cache_load)
    kvorum_process_test(benchmarks.etcd_api SCRIPT etcd_api_test.py SECONDS 12 LOAD 2
      IMPORTS benchmarks/scenarios
      LABELS long ENVIRONMENT KVORUM_ETCD_LOAD=${CMAKE_BINARY_DIR}/benchmarks/etcd_load)
    # The other interfaces need wrk or dnsperf, which are not among the packages for tests.
    kvorum_process_test(benchmarks.interfaces SCRIPT ../../benchmarks/scenarios/interfaces
      ARGUMENTS --load ${CMAKE_BINARY_DIR}/benchmarks/command_load
        --embedded-load ${CMAKE_BINARY_DIR}/benchmarks/embedded_load
        --interfaces tls library --sizes 256 --keys 100 --rounds 1 --seconds 0.2
      SECONDS 6 LOAD 2 LABELS long)
    kvorum_process_test(benchmarks.resume SCRIPT ../../benchmarks/scenarios/resume
      ARGUMENTS --kvorum ${CMAKE_BINARY_DIR}/kvorum --load ${CMAKE_BINARY_DIR}/benchmarks/watch_load
        --out ${CMAKE_CURRENT_BINARY_DIR}/resume --rounds 1 --watchers 200 --away 0.5 --without-etcd
      SECONDS 8 LOAD 2 LABELS long)
  endif()
endif()
