find_package(Boost 1.74 CONFIG REQUIRED)

kvorum_module(kvorum_net
  SOURCES address.cc common_bytes.cc fd.cc event_loop.cc timer.cc connection.cc connection_set.cc input_buffer.cc
    output_buffer.cc listener.cc port_owner.cc connector.cc resolver.cc signals.cc socket.cc tls.cc
    tls_stream.cc http_connection.cc http_parser.cc http_server.cc datagram_socket.cc temporary_file.cc
    library_messages.cc socket_watch.cc ip_network.cc memory_holders.cc reply_body.cc
    base64.cc machine.cc
  DEPENDS kvorum_base PkgConfig::LIBSSL PkgConfig::LIBCRYPTO PkgConfig::LIBEVENT
)
target_link_libraries(kvorum_net PRIVATE Boost::headers)
# Beast takes longer to compile than the rest of the module.
set_source_files_properties(http_parser.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
