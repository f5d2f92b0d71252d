find_package(nlohmann_json REQUIRED)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_etcd
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_net kvorum_client kvorum_grpc kvorum_etcd_api
)
target_link_libraries(kvorum_etcd PRIVATE nlohmann_json::nlohmann_json)
