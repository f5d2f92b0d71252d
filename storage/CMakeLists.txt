file(GLOB sources CONFIGURE_DEPENDS files/*.cc wal/*.cc working_set/*.cc store/*.cc salvage/*.cc)
kvorum_module(kvorum_storage HOT
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_raft PkgConfig::WIREDTIGER PkgConfig::LZ4
)
# The engine looks this function up by its name, in the program itself.
target_link_options(kvorum_storage INTERFACE LINKER:--export-dynamic-symbol=kvorum_use_files)
