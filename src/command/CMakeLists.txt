pkg_check_modules(MPFR REQUIRED IMPORTED_TARGET GLOBAL mpfr)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_command HOT
  SOURCES ${sources}
  DEPENDS kvorum_state kvorum_rdb PkgConfig::LIBCRYPTO PkgConfig::MPFR
)
# The header of the processor's instructions is long, so no other file should have to parse it.
set_source_files_properties(strings/digest.cc types/hyperloglog_dense.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
