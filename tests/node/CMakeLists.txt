file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
target_sources(server_test PRIVATE ${tests})
