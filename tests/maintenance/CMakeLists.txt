if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(maintenance.check SCRIPT check_test.py LABELS cli IN_CI_WITH address)
kvorum_process_test(maintenance.backup SCRIPT backup_test.py LABELS cli IN_CI_WITH address thread)
kvorum_process_test(maintenance.stale_backup SCRIPT stale_backup_test.py SECONDS 10 LABELS cli)
kvorum_process_test(maintenance.archive SCRIPT archive_test.py SECONDS 40 LABELS cli long)
kvorum_process_test(maintenance.archive_faults SCRIPT archive_faults_test.py SECONDS 30
  LABELS cli long IN_CI_WITH thread)
kvorum_process_test(maintenance.archive_repair SCRIPT archive_repair_test.py SECONDS 90
  LABELS cli long)
kvorum_process_test(maintenance.archive_rollback SCRIPT archive_rollback_test.py SECONDS 15
  LABELS cli long)
kvorum_process_test(maintenance.archive_copy SCRIPT archive_copy_test.py SECONDS 15 TIMEOUT 3600
  LABELS cli long)
kvorum_process_test(maintenance.stream SCRIPT stream_test.py ARGUMENTS Streams LABELS cli
  IN_CI_WITH address thread)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(maintenance.long_stream SCRIPT stream_test.py ARGUMENTS LongStreams SECONDS 25
    LABELS cli release)
  kvorum_process_test(maintenance.offsite SCRIPT offsite_test.py SECONDS 90
    LABELS cli release)
endif()
kvorum_process_test(maintenance.rdb SCRIPT rdb_test.py LABELS cli IN_CI_WITH address thread)
kvorum_process_test(maintenance.new_dumps SCRIPT new_dumps_test.py ARGUMENTS Recorded LABELS cli
  IN_CI_WITH address)
kvorum_process_test(maintenance.new_dumps_peers SCRIPT new_dumps_test.py ARGUMENTS Peers
  LABELS cli release)
