file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_identity COLD
  SOURCES ${sources}
  DEPENDS kvorum_replica
)
