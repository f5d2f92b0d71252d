find_package(nlohmann_json REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_agent_files COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_net kvorum_client kvorum_consul
    nlohmann_json::nlohmann_json
)
