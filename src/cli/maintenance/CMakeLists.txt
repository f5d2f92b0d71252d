file(GLOB sources CONFIGURE_DEPENDS *.cc archive/*.cc stream/*.cc)
kvorum_module(kvorum_maintenance COLD
  SOURCES ${sources}
  DEPENDS kvorum_node kvorum_cli kvorum_import
)
