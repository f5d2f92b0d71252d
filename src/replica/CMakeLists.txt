file(GLOB sources CONFIGURE_DEPENDS *.cc consensus/*.cc members/*.cc)
kvorum_module(kvorum_replica
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_raft kvorum_storage kvorum_command kvorum_peer
)
