add_library(raft_test_cluster STATIC cluster.cc)
target_link_libraries(raft_test_cluster PUBLIC kvorum_raft GTest::gtest)
kvorum_compile_as(raft_test_cluster test)
# The core has no threads, so thread sanitizer builds only need the library for other tests.
if(KVORUM_SANITIZE MATCHES thread)
  return()
endif()

kvorum_test(raft_test
  SOURCES
    catch_up_test.cc
    configuration_test.cc
    election_test.cc
    forgery_test.cc
    lease_test.cc
    log_test.cc
    membership_test.cc
    paper_test.cc
    quorum_test.cc
    read_index_test.cc
    patience_test.cc
    replica_test.cc
    replication_test.cc
    restart_test.cc restore_test.cc
    single_node_test.cc
    transfer_test.cc
  DEPENDS raft_test_cluster
)

kvorum_test(raft_chaos_test
  SOURCES chaos_test.cc simulation.cc simulation_checks.cc simulation_faults.cc
  DEPENDS kvorum_raft
  OPTIMIZED
  TIMEOUT 1800
)

kvorum_test(raft_interaction_test SOURCES interaction_test.cc script.cc DEPENDS raft_test_cluster)
target_compile_definitions(raft_interaction_test
  PRIVATE RAFT_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
