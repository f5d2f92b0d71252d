file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(net_test
  SOURCES ${tests}
  DEPENDS kvorum_net
  TIMEOUT 120
)
