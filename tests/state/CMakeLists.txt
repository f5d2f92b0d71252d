file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
target_sources(command_test PRIVATE ${tests})
