file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_rdb SOURCES ${sources} DEPENDS kvorum_base PkgConfig::ISAL)
