find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)

# A library of its own, because the state machine needs no transport.
kvorum_module(kvorum_protobuf SOURCES message_view.cc protobuf.cc DEPENDS kvorum_base)
target_include_directories(kvorum_protobuf SYSTEM PRIVATE ${PROTOZERO_INCLUDE_DIR})

pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
find_package(ZLIB REQUIRED)
kvorum_module(kvorum_grpc
  SOURCES client.cc http1_session.cc output_queue.cc server.cc server_call.cc server_connection.cc
    session.cc wire.cc
  DEPENDS kvorum_base kvorum_net
)
target_link_libraries(kvorum_grpc PRIVATE PkgConfig::NGHTTP2 ZLIB::ZLIB)
