file(GLOB sources CONFIGURE_DEPENDS *.cc)
kvorum_module(kvorum_base SOURCES ${sources} DEPENDS spdlog::spdlog PkgConfig::ISAL)
# The simulator defines its own check_failed() and die(), so the linker must be able to omit this
# file.
set_source_files_properties(check.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
