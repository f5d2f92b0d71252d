file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_node COLD
  SOURCES ${sources}
  DEPENDS kvorum_server kvorum_identity kvorum_http kvorum_dns kvorum_sentinel kvorum_consul
    kvorum_etcd kvorum_checks
)
