if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(import.redis SCRIPT redis_test.py SECONDS 18 LABELS import
  IN_CI_WITH address thread)
kvorum_process_test(import.etcd SCRIPT etcd_test.py ARGUMENTS Basics LABELS import
  IN_CI_WITH address)
kvorum_process_test(import.files SCRIPT files_test.py SECONDS 8 LABELS import)
kvorum_process_test(import.mapping SCRIPT mapping_test.py SECONDS 12 LABELS import long
  IN_CI_WITH address)
kvorum_process_test(import.own_keys SCRIPT own_keys_test.py SECONDS 10 LABELS import long)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(import.memory SCRIPT memory_test.py SECONDS 15 LABELS import long)
  kvorum_process_test(import.redis_cluster SCRIPT redis_cluster_test.py SECONDS 8 LABELS import)
  kvorum_process_test(import.replica SCRIPT replica_test.py ARGUMENTS Replica SECONDS 15
    LABELS import long)
  kvorum_process_test(import.silent_master SCRIPT replica_test.py ARGUMENTS SilentMaster SECONDS 15
    LABELS import release)
  kvorum_process_test(import.redis8 SCRIPT redis8_test.py LABELS import release)
  kvorum_process_test(import.etcd_live SCRIPT etcd_test.py ARGUMENTS Live SECONDS 28 LOAD 2
    LABELS import long)
  kvorum_process_test(import.redis_faults SCRIPT redis_faults_test.py SECONDS 9 LOAD 3
    LABELS import long)
endif()
