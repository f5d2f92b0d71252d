if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(etcd.comparison SCRIPT comparison_test.py
  ARGUMENTS OneNode ThroughAFollower.test_random_requests SECONDS 30 LABELS etcd long)
kvorum_process_test(etcd.comparison_on_follower SCRIPT comparison_test.py
  ARGUMENTS ThroughAFollower SECONDS 30 LABELS etcd release)
kvorum_process_test(etcd.faults SCRIPT faults_test.py
  ARGUMENTS Faults AbandonedLease.test_it_expires_while_leadership_is_passed_on
  SECONDS 30 LOAD 2 LABELS etcd long)
kvorum_process_test(etcd.more_faults SCRIPT faults_test.py
  ARGUMENTS BesideRedis AbandonedLease.test_it_expires_while_leaders_are_killed
  SECONDS 30 LOAD 2 LABELS etcd release)
kvorum_process_test(etcd.port SCRIPT port_test.py SECONDS 12 LABELS etcd IN_CI_WITH address thread)
kvorum_process_test(etcd.logins SCRIPT logins_test.py SECONDS 8 LABELS etcd IN_CI_WITH address)
kvorum_process_test(etcd.gateway SCRIPT gateway_test.py SECONDS 12 LABELS etcd IN_CI_WITH address)
kvorum_process_test(etcd.gateway_comparison SCRIPT gateway_comparison_test.py SECONDS 10
  LABELS etcd long)
kvorum_process_test(etcd.maintenance SCRIPT maintenance_test.py SECONDS 20 LABELS etcd long)
kvorum_process_test(etcd.import SCRIPT import_test.py ARGUMENTS OneNode Restored Command
  SECONDS 8 LABELS etcd import IN_CI_WITH address)
if(KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(etcd.model SCRIPT model_test.py SECONDS 1 LABELS etcd)
kvorum_process_test(etcd.comparison_control SCRIPT comparison_test.py
  ARGUMENTS --server etcd OneNode SECONDS 25 LABELS etcd release)
kvorum_process_test(etcd.faults_control SCRIPT faults_test.py ARGUMENTS --server etcd Faults
  SECONDS 20 LOAD 2 LABELS etcd release)
kvorum_process_test(etcd.etcdctl SCRIPT programs_test.py ARGUMENTS Etcdctl SECONDS 15
  LABELS etcd long)
# Compiling clientv3 takes 25 s of CPU time.
kvorum_process_test(etcd.recipes SCRIPT programs_test.py ARGUMENTS Recipes SECONDS 40 LOAD 2
  LABELS etcd release)
kvorum_process_test(etcd.programs_control SCRIPT programs_test.py ARGUMENTS --server etcd
  SECONDS 60 LOAD 2 LABELS etcd release)
kvorum_process_test(etcd.kubernetes SCRIPT kubernetes_test.py SECONDS 100 LOAD 2
  LABELS etcd release)
kvorum_process_test(etcd.kubernetes_control SCRIPT kubernetes_test.py ARGUMENTS --server etcd
  SECONDS 100 LOAD 2 LABELS etcd release)
kvorum_process_test(etcd.import_faults SCRIPT import_test.py ARGUMENTS Faults SECONDS 15 LOAD 2
  LABELS etcd import release)
kvorum_process_test(etcd.kubernetes_move SCRIPT kubernetes_move_test.py SECONDS 60 LOAD 2
  LABELS etcd import release)
kvorum_process_test(etcd.sizes SCRIPT sizes_test.py SECONDS 15 LABELS etcd long)
kvorum_process_test(etcd.apisix SCRIPT apisix_test.py SECONDS 3 LABELS etcd)
kvorum_process_test(etcd.apisix_control SCRIPT apisix_test.py ARGUMENTS --server etcd SECONDS 5
  LABELS etcd)
foreach(script libraries_test.py patroni_test.py services_test.py)
  string(REPLACE _test.py "" name ${script})
  kvorum_process_test(etcd.${name} SCRIPT ${script} SECONDS 200 LABELS etcd release)
  kvorum_process_test(etcd.${name}_control SCRIPT ${script} ARGUMENTS --server etcd SECONDS 200
    LABELS etcd release)
endforeach()
