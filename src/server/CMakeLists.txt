file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_server HOT
  SOURCES ${sources}
  DEPENDS kvorum_resp kvorum_net kvorum_replica kvorum_script
)
