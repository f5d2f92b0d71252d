# Whether these programs understand the replies does not depend on a sanitizer.
if(KVORUM_SANITIZE OR NOT TARGET kvorum)
  return()
endif()

# program_test(<name> SCRIPT <file> [ARGUMENTS ...] [LABELS ...])
# One test with kvorum, and one with redis-server, which shows that the first is correct.
function(program_test name)
  cmake_parse_arguments(ARG "" "SCRIPT" "ARGUMENTS;LABELS" ${ARGN})
  kvorum_process_test(programs.${name} SCRIPT ${ARG_SCRIPT} ARGUMENTS ${ARG_ARGUMENTS}
    LABELS programs ${ARG_LABELS})
  kvorum_process_test(programs.${name}.redis SCRIPT ${ARG_SCRIPT}
    ARGUMENTS --server redis ${ARG_ARGUMENTS} LABELS programs long)
endfunction()

foreach(script celery_cluster_test.py celery_test.py django_redis_test.py kombu_test.py
    redis_exporter_test.py requests_cache_test.py rq_test.py sidekiq_test.py)
  string(REPLACE _test.py "" name ${script})
  program_test(${name} SCRIPT ${script})
endforeach()
program_test(php_session SCRIPT php_session_test.py LABELS long)  # PHP takes long to install

# node_program_test(<file> <package>)
function(node_program_test script package)
  string(REPLACE _test.js "" name ${script})
  program_test(${name} SCRIPT ../clients/node_client_test.py
    ARGUMENTS ../programs/${script} ${package})
endfunction()
node_program_test(express_session_test.js connect-redis)
node_program_test(hydra_test.js hydra)
node_program_test(socket_io_test.js socket.io)

foreach(library bee-queue bottleneck bull bullmq rate-limiter-flexible redis-py-lock redlock4
    redlock5)
  string(REPLACE - _ name ${library})
  program_test(${name} SCRIPT libraries_test.py ARGUMENTS ${library})
endforeach()
program_test(symfony_lock SCRIPT libraries_test.py ARGUMENTS symfony-lock LABELS long)
