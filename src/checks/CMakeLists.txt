pkg_check_modules(LIBCURL REQUIRED IMPORTED_TARGET GLOBAL libcurl>=7.87)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_checks COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_client kvorum_grpc kvorum_protobuf
    PkgConfig::LIBCURL
)
