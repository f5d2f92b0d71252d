file(GLOB sources CONFIGURE_DEPENDS
  *.cc session/*.cc watch/*.cc client/*.cc client/*/*.cc commands/*.cc monitoring/*.cc
  topology/*.cc rdb/*.cc peers/*.cc)
kvorum_module(kvorum_server
  SOURCES ${sources}
  DEPENDS kvorum_resp kvorum_net kvorum_http kvorum_dns kvorum_replica kvorum_script
)
