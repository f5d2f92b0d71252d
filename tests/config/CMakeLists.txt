file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(config_test
  SOURCES ${tests}
  DEPENDS kvorum_config
)
kvorum_sanitize_for_release(config_test)
target_compile_definitions(config_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
