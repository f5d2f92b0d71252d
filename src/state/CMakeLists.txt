pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8)  # only its header is used

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_state HOT
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_resp kvorum_storage kvorum_rdb kvorum_etcd_api PkgConfig::LIBCRYPTO
)
# The header of the processor's instructions is long, so no other file should have to parse it.
set_source_files_properties(removals.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
