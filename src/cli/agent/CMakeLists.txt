add_subdirectory(files)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_agent COLD
  SOURCES ${sources}
  DEPENDS kvorum_cli kvorum_agent_files kvorum_checks kvorum_consul kvorum_dns kvorum_node
)
