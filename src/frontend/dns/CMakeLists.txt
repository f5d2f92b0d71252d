pkg_check_modules(LIBKNOT REQUIRED IMPORTED_TARGET libknot>=3.2 libzscanner)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_dns
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_client
)
target_link_libraries(kvorum_dns PRIVATE PkgConfig::LIBKNOT)
