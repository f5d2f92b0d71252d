file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_etcd
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_net kvorum_client kvorum_grpc kvorum_etcd_api
)
