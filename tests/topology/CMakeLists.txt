if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(topology.protocols SCRIPT protocols_test.py SECONDS 8 LABELS cluster
  IN_CI_WITH address thread)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(topology.libraries SCRIPT libraries_test.py SECONDS 18 LOAD 3
    LABELS cluster long)
  kvorum_process_test(topology.twemproxy SCRIPT twemproxy_test.py SECONDS 60 LABELS cluster long)
  kvorum_process_test(topology.default_clients SCRIPT defaults/events_test.py SECONDS 60
    LABELS cluster long)
  kvorum_process_test(topology.manual_with_redis_py7 SCRIPT defaults/manual_test.py
    LABELS docs long)
endif()
