file(GLOB sources CONFIGURE_DEPENDS *.cc etcd/*.cc file/*.cc redis/*.cc)

kvorum_module(kvorum_import COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_rdb kvorum_command kvorum_cli
    kvorum_dns kvorum_etcd_api kvorum_grpc kvorum_protobuf
)

find_package(nlohmann_json REQUIRED)
find_package(ZLIB REQUIRED)
target_link_libraries(kvorum_import PRIVATE nlohmann_json::nlohmann_json ZLIB::ZLIB)
