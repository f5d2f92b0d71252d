file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(config_test
  SOURCES ${tests}
  DEPENDS kvorum_config
)
target_compile_definitions(config_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
