file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(resp_test
  SOURCES ${tests}
  DEPENDS kvorum_resp
)
