# Tests with real clients and the server built from this tree. A client that is not installed is
# skipped; with CI=true that is a failure. tools/test installs all of them.
# Uses Debian's Python, because python3-redis is installed there.
find_program(KVORUM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)

# kvorum_process_test(<name> SCRIPT <file> [ARGUMENTS ...] [TIMEOUT <s>] [ENVIRONMENT ...]
#                     [LABELS ...])
# A Python test that starts real server processes through harness.py.
function(kvorum_process_test name)
  cmake_parse_arguments(ARG "" "SCRIPT;TIMEOUT" "ARGUMENTS;ENVIRONMENT;LABELS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  set(test ${KVORUM_TEST_PREFIX}${name})
  add_test(NAME ${test}
    COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT} ${ARG_ARGUMENTS})
  list(APPEND ARG_ENVIRONMENT ${KVORUM_TEST_ENVIRONMENT} KVORUM_BINARY=${CMAKE_BINARY_DIR}/kvorum)
  set_tests_properties(${test} PROPERTIES
    TIMEOUT ${ARG_TIMEOUT} COST ${ARG_TIMEOUT} LABELS "${ARG_LABELS}"
    SKIP_RETURN_CODE 77 ENVIRONMENT "${ARG_ENVIRONMENT}")
endfunction()

if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(clients.redis_benchmark SCRIPT redis_benchmark_test.py LABELS clients)
kvorum_process_test(clients.redis_py SCRIPT redis_py_test.py LABELS clients)
kvorum_process_test(clients.migrate SCRIPT migrate_test.py LABELS clients)
kvorum_process_test(clients.key_names SCRIPT key_names_test.py LABELS clients)
kvorum_process_test(clients.tls SCRIPT tls_test.py ARGUMENTS Connections Options LABELS clients)
kvorum_process_test(clients.users SCRIPT users_test.py LABELS clients)
kvorum_process_test(clients.watch SCRIPT watch_test.py LABELS clients)
kvorum_process_test(clients.tracking SCRIPT tracking_test.py LABELS clients)
kvorum_process_test(clients.tracking_differential SCRIPT tracking_differential_test.py
  LABELS clients)
kvorum_process_test(clients.notifications_differential SCRIPT notifications_differential_test.py
  LABELS clients)
kvorum_process_test(clients.script_differential SCRIPT script_differential_test.py LABELS clients)
kvorum_process_test(clients.acl_differential SCRIPT acl_differential_test.py TIMEOUT 300
  LABELS clients)
# Whether these understand the replies does not depend on a sanitizer, and redis_py sends the server
# through the same code.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(clients.command_table SCRIPT command_table_test.py LABELS clients)
  kvorum_process_test(clients.tls_programs SCRIPT tls_test.py ARGUMENTS Programs LABELS clients)
  kvorum_process_test(clients.redis_cli SCRIPT redis_cli_test.py LABELS clients)
  kvorum_process_test(clients.ioredis SCRIPT node_client_test.py
    ARGUMENTS ioredis_test.js ioredis LABELS clients)
  foreach(version 4 5)
    kvorum_process_test(clients.node_redis${version} SCRIPT node_client_test.py
      ARGUMENTS node_redis_test.js redis${version} LABELS clients)
  endforeach()
  kvorum_process_test(clients.node_redis5_cache SCRIPT node_client_test.py
    ARGUMENTS node_redis_cache_test.js redis5 LABELS clients)
endif()
