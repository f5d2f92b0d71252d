# Tests with real clients and the server built from this tree. A client that is not installed is
# skipped; with CI=true that is a failure. tools/test installs all of them.
# Uses Debian's Python, because python3-redis is installed there.
find_program(KVORUM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)

# Python and the clients load it too, so it is built without sanitizers.
add_library(busy_machine SHARED busy_machine.cc)
target_link_libraries(busy_machine PRIVATE ${CMAKE_DL_LIBS})
target_link_options(busy_machine PRIVATE LINKER:--as-needed)
target_compile_options(busy_machine PRIVATE -fno-threadsafe-statics)  # needs no C++ runtime then
set_target_properties(busy_machine PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# kvorum_process_test(<name> SCRIPT <file> [ARGUMENTS ...] [ENVIRONMENT ...] [LABELS ...]
#                     [SECONDS <s>] [LOAD <n>] [TIMEOUT <s>] [IN_CI_WITH address|thread ...]
#                     [IMPORTS <folder>])
# A Python test that starts real server processes through harness.py.
#   SECONDS     its usual duration without a sanitizer (default 5). The longest tests start first.
#   LOAD        its weight for `ctest -j <twice the cores>`: 1 if it mostly waits (the default), 2 if
#               it keeps a core busy, 3 if it loads a whole cluster.
#   TIMEOUT     a guard against hanging (default 1800). It also applies with KVORUM_FULL_SIZE=1.
#   IN_CI_WITH  the sanitizers that CI repeats it with. With any other, it gets the label `release`.
#   IMPORTS     the folder of the scripts whose modules it tests, such as tools/reference.
function(kvorum_process_test name)
  cmake_parse_arguments(ARG "" "SCRIPT;SECONDS;LOAD;TIMEOUT;IMPORTS"
    "ARGUMENTS;ENVIRONMENT;LABELS;IN_CI_WITH" ${ARGN})
  if(NOT ARG_SECONDS)
    set(ARG_SECONDS 5)
  endif()
  if(NOT ARG_LOAD)
    set(ARG_LOAD 1)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 1800)
  endif()
  if(KVORUM_SANITIZE)
    math(EXPR ARG_SECONDS "2 * ${ARG_SECONDS}")
    list(APPEND ARG_ENVIRONMENT KVORUM_FULL_SIZE=0)  # a single load would take minutes
    string(REGEX MATCH "address|thread" sanitizer ${KVORUM_SANITIZE})
    if(NOT sanitizer IN_LIST ARG_IN_CI_WITH)
      list(APPEND ARG_LABELS release)
    endif()
  endif()
  set(test ${KVORUM_TEST_PREFIX}${name})
  add_test(NAME ${test}
    COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT} ${ARG_ARGUMENTS})
  list(APPEND ARG_ENVIRONMENT ${KVORUM_TEST_ENVIRONMENT} KVORUM_BINARY=${CMAKE_BINARY_DIR}/kvorum)
  set(python_path ${PROJECT_SOURCE_DIR})
  if(ARG_IMPORTS)
    string(APPEND python_path :${PROJECT_SOURCE_DIR}/${ARG_IMPORTS})
  endif()
  list(APPEND ARG_ENVIRONMENT PYTHONPATH=${python_path})
  if(NOT "packaging" IN_LIST ARG_LABELS)  # those run in other roots and as other users
    list(APPEND ARG_ENVIRONMENT LD_PRELOAD=$<TARGET_FILE:busy_machine>)
  endif()
  # The expression is unittest's last line if it has skipped a case and none has failed.
  set_tests_properties(${test} PROPERTIES
    TIMEOUT ${ARG_TIMEOUT} COST ${ARG_SECONDS} PROCESSORS ${ARG_LOAD} LABELS "${ARG_LABELS}"
    SKIP_RETURN_CODE 77 SKIP_REGULAR_EXPRESSION "\nOK \\(skipped="
    ENVIRONMENT "${ARG_ENVIRONMENT}")
endfunction()

if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(clients.redis_benchmark SCRIPT redis_benchmark_test.py LOAD 2 LABELS clients
  IN_CI_WITH thread)
kvorum_process_test(clients.redis_py SCRIPT redis_py_test.py LABELS clients
  IN_CI_WITH address thread)
kvorum_process_test(clients.migrate SCRIPT migrate_test.py LABELS clients IN_CI_WITH address)
kvorum_process_test(clients.key_names SCRIPT key_names_test.py LABELS clients)
kvorum_process_test(clients.current_commands SCRIPT current_commands_test.py LABELS clients
  IN_CI_WITH address)
kvorum_process_test(clients.server_commands SCRIPT server_commands_test.py LABELS clients
  IN_CI_WITH address thread)
kvorum_process_test(clients.layouts SCRIPT layouts_test.py LABELS clients IN_CI_WITH address)
kvorum_process_test(clients.stream_claims SCRIPT stream_claims_test.py LABELS clients)
kvorum_process_test(clients.tls SCRIPT tls_test.py ARGUMENTS Connections Options LABELS clients
  IN_CI_WITH address thread)
kvorum_process_test(clients.users SCRIPT users_test.py LABELS clients IN_CI_WITH address thread)
kvorum_process_test(clients.database_rules SCRIPT database_rules_test.py LABELS clients
  IN_CI_WITH address)
kvorum_process_test(clients.watch SCRIPT watch_test.py LABELS clients IN_CI_WITH address thread)
kvorum_process_test(clients.watched_keys SCRIPT watched_keys_test.py LOAD 2 LABELS clients)
kvorum_process_test(clients.tracking SCRIPT tracking_test.py LABELS clients IN_CI_WITH thread)
kvorum_process_test(clients.tracking_differential SCRIPT tracking_differential_test.py LOAD 2
  LABELS clients IN_CI_WITH address)
kvorum_process_test(clients.notifications_differential SCRIPT notifications_differential_test.py
  LOAD 2 LABELS clients)
kvorum_process_test(clients.spread_differential SCRIPT spread_differential_test.py SECONDS 10 LOAD 2
  LABELS clients IN_CI_WITH address thread)
kvorum_process_test(clients.script_differential SCRIPT script_differential_test.py LOAD 2
  LABELS clients IN_CI_WITH address thread)
kvorum_process_test(clients.config_read_back SCRIPT config_read_back_test.py LABELS clients)
kvorum_process_test(clients.acl_differential SCRIPT acl_differential_test.py LOAD 2 LABELS clients
  IN_CI_WITH address)
# Whether these understand the replies does not depend on a sanitizer, and redis_py sends the server
# through the same code.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(clients.command_table SCRIPT command_table_test.py LABELS clients)
  kvorum_process_test(clients.current_commands_of_peers SCRIPT current_commands_test.py
    ARGUMENTS --peers LABELS clients release)
  kvorum_process_test(clients.layouts_of_peers SCRIPT layouts_test.py
    ARGUMENTS --peers LABELS clients release)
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
