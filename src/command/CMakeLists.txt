pkg_check_modules(MPFR REQUIRED IMPORTED_TARGET GLOBAL mpfr)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_command
  SOURCES ${sources}
  DEPENDS kvorum_state kvorum_rdb PkgConfig::LIBCRYPTO PkgConfig::MPFR
)
