find_package(ZLIB REQUIRED)

file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(grpc_test
  SOURCES ${tests}
  DEPENDS kvorum_grpc kvorum_protobuf ZLIB::ZLIB
  TIMEOUT 120
)
