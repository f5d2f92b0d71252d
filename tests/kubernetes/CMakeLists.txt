if(NOT TARGET kvorum OR KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(kubernetes.render SCRIPT render_test.py LABELS packaging release)
kvorum_process_test(kubernetes.chart SCRIPT chart_test.py SECONDS 700 LOAD 2 TIMEOUT 3600
  LABELS packaging release)
