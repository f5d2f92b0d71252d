# They limit the server's memory, which sanitizers multiply.
if(NOT TARGET kvorum OR KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(hostile.bystander SCRIPT bystander_test.py LABELS hostile)
kvorum_process_test(hostile.careless_reads SCRIPT careless_reads_test.py LOAD 2 LABELS hostile)
kvorum_process_test(hostile.descriptors SCRIPT descriptors_test.py LABELS hostile)
kvorum_process_test(hostile.failed_logins SCRIPT failed_logins_test.py SECONDS 12 LABELS hostile long)
kvorum_process_test(hostile.half_commands SCRIPT half_commands_test.py SECONDS 8 LOAD 2
  LABELS hostile long)
kvorum_process_test(hostile.local_users SCRIPT local_users_test.py SECONDS 7 LABELS hostile long)
kvorum_process_test(hostile.long_reads SCRIPT long_reads_test.py SECONDS 20 LOAD 2
  LABELS hostile long)
kvorum_process_test(hostile.operators SCRIPT operators_test.py LABELS hostile)
kvorum_process_test(hostile.peers SCRIPT peers_test.py SECONDS 16 LABELS hostile long)
kvorum_process_test(hostile.replicated_log SCRIPT replicated_log_test.py SECONDS 20 LOAD 3
  LABELS hostile long)
kvorum_process_test(hostile.sessions SCRIPT sessions_test.py LOAD 2 LABELS hostile)
kvorum_process_test(hostile.slow_reader SCRIPT slow_reader_test.py SECONDS 8 LOAD 2
  LABELS hostile long)
kvorum_process_test(hostile.small_node SCRIPT small_node_test.py SECONDS 20 LABELS hostile long)
kvorum_process_test(hostile.stranger SCRIPT stranger_test.py LOAD 2 LABELS hostile)
kvorum_process_test(hostile.subscriptions SCRIPT subscriptions_test.py SECONDS 12 LOAD 2
  LABELS hostile long)
