if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(http.routes SCRIPT http_test.py TIMEOUT 300 LABELS http)
kvorum_process_test(http.kv SCRIPT kv_test.py TIMEOUT 300 LABELS http)
# These check the files in tools/monitoring, which do not depend on a sanitizer.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(http.prometheus SCRIPT prometheus_test.py TIMEOUT 300 LABELS http long)
  kvorum_process_test(http.haproxy SCRIPT haproxy_test.py TIMEOUT 300 LABELS http long)
endif()
# The checks in dashboard_test.js are about the page, which is the same in every build.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(http.dashboard SCRIPT dashboard_test.py TIMEOUT 300 LABELS http long)
endif()
# Prometheus and event_source_test.js use routes that kv_test.py covers in every build.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(http.targets SCRIPT targets_test.py TIMEOUT 300 LABELS http long)
  kvorum_process_test(http.event_source SCRIPT event_source_test.py TIMEOUT 300 LABELS http long)
endif()
