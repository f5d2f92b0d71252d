file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
kvorum_test(script_test SOURCES ${sources} DEPENDS command_testing)
target_compile_definitions(script_test
  PRIVATE KVORUM_SCRIPT_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
