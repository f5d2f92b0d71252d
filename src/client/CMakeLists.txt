find_package(nlohmann_json REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc registry/*.cc)
kvorum_module(kvorum_client
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_net PkgConfig::LIBSSL PkgConfig::LIBCRYPTO
)
target_link_libraries(kvorum_client PRIVATE nlohmann_json::nlohmann_json)
