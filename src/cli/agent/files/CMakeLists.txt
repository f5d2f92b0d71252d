find_package(nlohmann_json REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_agent_files COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_net kvorum_client
    nlohmann_json::nlohmann_json
)

find_path(UTFCPP_INCLUDE_DIR utf8cpp/utf8.h REQUIRED)
target_include_directories(kvorum_agent_files SYSTEM PRIVATE ${UTFCPP_INCLUDE_DIR})
