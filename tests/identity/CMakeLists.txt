file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(identity_test SOURCES ${tests} DEPENDS kvorum_identity)
