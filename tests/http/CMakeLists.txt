if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(http.routes SCRIPT http_test.py SECONDS 12 LABELS http
  IN_CI_WITH address thread)
kvorum_process_test(http.readiness SCRIPT readiness_test.py SECONDS 18 LABELS http long)
kvorum_process_test(http.access SCRIPT access_test.py LABELS http IN_CI_WITH address)
kvorum_process_test(http.kv SCRIPT kv_test.py LABELS http IN_CI_WITH address thread)
kvorum_process_test(http.services SCRIPT services_test.py LABELS http IN_CI_WITH address)
kvorum_process_test(http.framing SCRIPT framing_test.py LABELS http IN_CI_WITH address)
kvorum_process_test(http.limits SCRIPT limits_test.py SECONDS 9 LABELS http long IN_CI_WITH address)
# The dashboard (dashboard_test.js) and the files in tools/monitoring are the same in every build.
# The others, such as event_source_test.js, use routes that kv_test.py covers.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(http.prometheus SCRIPT prometheus_test.py SECONDS 20 LABELS http long)
  kvorum_process_test(http.haproxy SCRIPT haproxy_test.py SECONDS 7 LABELS http long)
  kvorum_process_test(http.dashboard SCRIPT dashboard_test.py SECONDS 65 LOAD 3 LABELS http long)
  kvorum_process_test(http.dashboard_https SCRIPT dashboard_test.py ARGUMENTS --https SECONDS 10
    LOAD 2 LABELS http long)
  kvorum_process_test(http.targets SCRIPT targets_test.py SECONDS 9 LABELS http long)
  kvorum_process_test(http.event_source SCRIPT event_source_test.py SECONDS 7 LABELS http long)
endif()
