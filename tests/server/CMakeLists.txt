# tests/node adds its tests to this program.
file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(server_test
  SOURCES node_harness.cc ../command/redis_process.cc ${tests}
  DEPENDS kvorum_node kvorum_fault_file_system command_testing
  TIMEOUT 1500
)
