# tests/node adds its tests to this program.
file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_single_threaded(tests batch_timing client_memory failed_logins history_scan latency
  local_reader may_see message_mesh pattern_index prefix_tree problems range_index
  channel scheduler  session_table slow_log state_transfer stream_id stream_questions tracking waiting_lines watch_feed)
kvorum_test(server_test WAITS
  SOURCES node_harness.cc ../command/redis_process.cc ${tests}
  DEPENDS kvorum_node kvorum_fault_file_system command_testing
  TIMEOUT 900
)
kvorum_costly_cases(server_test)
