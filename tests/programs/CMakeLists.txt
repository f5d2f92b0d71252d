# Whether these programs understand the replies does not depend on a sanitizer.
if(KVORUM_SANITIZE OR NOT TARGET kvorum)
  return()
endif()

# program_test(<name> SCRIPT <file> [SPREAD] [ARGUMENTS ...] [LABELS ...] [SECONDS <s>] [LOAD <n>])
# One test with kvorum, and one with redis-server, which shows that the first is correct.
# SPREAD adds one with each connection on another node of three.
function(program_test name)
  cmake_parse_arguments(ARG "SPREAD" "SCRIPT;SECONDS;LOAD" "ARGUMENTS;LABELS" ${ARGN})
  kvorum_process_test(programs.${name} SCRIPT ${ARG_SCRIPT} ARGUMENTS ${ARG_ARGUMENTS}
    SECONDS ${ARG_SECONDS} LOAD ${ARG_LOAD} LABELS programs ${ARG_LABELS})
  kvorum_process_test(programs.${name}.redis SCRIPT ${ARG_SCRIPT}
    ARGUMENTS --server redis ${ARG_ARGUMENTS} LABELS programs release)
  if(ARG_SPREAD)
    kvorum_process_test(programs.${name}.spread SCRIPT ${ARG_SCRIPT}
      ARGUMENTS --server spread ${ARG_ARGUMENTS} SECONDS ${ARG_SECONDS} LABELS programs long)
  endif()
endfunction()

foreach(script django_redis_test.py kombu_test.py requests_cache_test.py rq_test.py)
  string(REPLACE _test.py "" name ${script})
  program_test(${name} SCRIPT ${script} SPREAD)
endforeach()
program_test(redis_exporter SCRIPT redis_exporter_test.py)  # statistics are those of one node
program_test(celery SCRIPT celery_test.py SPREAD SECONDS 9)
program_test(celery_cluster SCRIPT celery_cluster_test.py SECONDS 10 LOAD 2 LABELS long)
program_test(sidekiq SCRIPT sidekiq_test.py SPREAD SECONDS 9 LABELS long)
program_test(php_session SCRIPT php_session_test.py SPREAD LABELS long)  # PHP takes long to install

# node_program_test(<file> <package> [<options of program_test>])
function(node_program_test script package)
  string(REPLACE _test.js "" name ${script})
  program_test(${name} SCRIPT ../clients/node_client_test.py SPREAD
    ARGUMENTS ../programs/${script} ${package} ${ARGN})
endfunction()
node_program_test(bullmq_workers_test.js bullmq)
node_program_test(express_session_test.js connect-redis)
node_program_test(hydra_test.js hydra SECONDS 11 LABELS long)
node_program_test(socket_io_test.js socket.io)

program_test(bullmq SCRIPT libraries_test.py ARGUMENTS bullmq)
# Redis has one policy for all databases, so there is no control run.
kvorum_process_test(programs.cache_beside_jobs SCRIPT cache_beside_jobs_test.py SECONDS 12 LOAD 2
  LABELS programs)
kvorum_process_test(programs.switch SCRIPT switch_test.py SECONDS 10 LABELS programs long)
program_test(rq_backlog SCRIPT backlogs_test.py ARGUMENTS rq SECONDS 15 LOAD 2 LABELS long)
program_test(bullmq_backlog SCRIPT backlogs_test.py ARGUMENTS bullmq SECONDS 60 LOAD 2 LABELS long)
program_test(redlock5 SCRIPT libraries_test.py ARGUMENTS redlock5)
foreach(library bee-queue bottleneck bull rate-limiter-flexible redis-py-lock redlock4
    symfony-lock)
  string(REPLACE - _ name ${library})
  program_test(${name} SCRIPT libraries_test.py ARGUMENTS ${library} LABELS long)
endforeach()
