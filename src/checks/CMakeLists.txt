pkg_check_modules(LIBCURL REQUIRED IMPORTED_TARGET GLOBAL libcurl>=7.87)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_checks COLD
  SOURCES ${sources}
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_client PkgConfig::LIBCURL
)

find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)
target_include_directories(kvorum_checks SYSTEM PRIVATE ${PROTOZERO_INCLUDE_DIR})
