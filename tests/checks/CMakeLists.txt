kvorum_test(checks_test SOURCES subjects_test.cc schedule_test.cc target_test.cc
  DEPENDS kvorum_checks)
if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(checks.probes SCRIPT probes_test.py SECONDS 18 LABELS checks long
  IN_CI_WITH address thread)
kvorum_process_test(checks.consul SCRIPT consul_test.py SECONDS 8 LABELS checks IN_CI_WITH address)
kvorum_process_test(checks.faults SCRIPT faults_test.py SECONDS 20 LABELS checks long
  IN_CI_WITH thread)
