file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_state HOT
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_storage kvorum_rdb PkgConfig::LIBCRYPTO
)
