if(NOT TARGET kvorum OR KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(kubernetes.render SCRIPT render_test.py LABELS packaging long)
kvorum_process_test(kubernetes.commands SCRIPT commands_test.py SECONDS 25 LABELS packaging long)
kvorum_process_test(kubernetes.chart SCRIPT chart_test.py SECONDS 800 LOAD 2 TIMEOUT 3600
  LABELS packaging release)
kvorum_process_test(kubernetes.standby SCRIPT standby_test.py SECONDS 200 LOAD 2
  LABELS packaging release)
