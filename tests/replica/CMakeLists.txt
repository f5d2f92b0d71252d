file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_single_threaded(tests address_book admin_request archive_record backup_stream batch_order
  cluster_time disk_margin founding group_commit incarnation_guard known_incarnations lack_of_room readiness
  state_hash term_history)
kvorum_test(replica_test
  SOURCES ${tests}
  DEPENDS kvorum_replica kvorum_fault_file_system command_testing raft_test_cluster
)
