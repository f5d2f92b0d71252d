file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
kvorum_test(script_test SOURCES ${sources} DEPENDS command_testing)
