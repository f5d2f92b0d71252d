# The fault-injecting file system, used by these tests, the fuzz target and the simulator.
kvorum_module(kvorum_fault_file_system
  SOURCES fault_file_system.cc
  DEPENDS kvorum_storage
)

if(NOT KVORUM_SANITIZE MATCHES thread)  # the log has no threads
  file(GLOB wal_tests CONFIGURE_DEPENDS wal/*.cc files/*.cc)
  kvorum_test(wal_test SOURCES ${wal_tests} DEPENDS kvorum_fault_file_system)
  kvorum_sanitize_for_release(wal_test)
endif()

file(GLOB store_tests CONFIGURE_DEPENDS store/*.cc working_set/*.cc salvage/*.cc)
kvorum_single_threaded(store_tests store store_elements store_history store_isolation
  store_new_history store_proposers store_rollback store_writer wt_reader model working_set
  record_compression tree_node packing)
set(seconds 3600)
if(KVORUM_SANITIZE)
  set(seconds 1800)  # kvorum_test doubles it
endif()
kvorum_test(store_test
  SOURCES ${store_tests}
  DEPENDS kvorum_storage
  TIMEOUT ${seconds}
)
if(NOT KVORUM_SANITIZE MATCHES thread)
  kvorum_costly_cases(store_test)
endif()
