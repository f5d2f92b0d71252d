find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc register/*.cc versions/*.cc watch/*.cc)
# CLI11 takes longer to compile than the rest of the module, and its speed does not matter.
set_source_files_properties(flags.cc PROPERTIES COMPILE_OPTIONS -O0 SKIP_PRECOMPILE_HEADERS ON)

kvorum_module(kvorum_cli COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_client kvorum_rdb
)
target_link_libraries(kvorum_cli PRIVATE CLI11::CLI11 nlohmann_json::nlohmann_json)

add_subdirectory(import)
add_subdirectory(maintenance)
add_subdirectory(agent)
