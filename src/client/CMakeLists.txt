file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_client
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_net PkgConfig::LIBSSL PkgConfig::LIBCRYPTO
)
