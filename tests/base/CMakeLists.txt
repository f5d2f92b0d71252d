file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(base_test
  SOURCES ${tests}
  DEPENDS kvorum_base
)
