kvorum_module(kvorum_raft
  SOURCES
    catch_up.cc
    configuration.cc
    core.cc
    durability.cc
    election.cc
    invariants.cc
    log.cc
    membership.cc
    progress.cc
    reads.cc
    replication_follower.cc
    replication_leader.cc
    transfer.cc
    types.cc
  DEPENDS kvorum_base
)
