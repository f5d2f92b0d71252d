# The fault-injecting file system, used by these tests, the fuzz target and the simulator.
kvorum_module(kvorum_fault_file_system
  SOURCES fault_file_system.cc
  DEPENDS kvorum_storage
)

file(GLOB wal_tests CONFIGURE_DEPENDS wal/*.cc files/*.cc)
kvorum_test(wal_test
  SOURCES ${wal_tests}
  DEPENDS kvorum_fault_file_system
)

file(GLOB store_tests CONFIGURE_DEPENDS store/*.cc)
kvorum_test(store_test
  SOURCES ${store_tests}
  DEPENDS kvorum_storage
)
