find_package(nlohmann_json REQUIRED)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_consul
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_client kvorum_http
    nlohmann_json::nlohmann_json
)
