kvorum_module(kvorum_net
  SOURCES address.cc fd.cc event_loop.cc timer.cc connection.cc connection_set.cc input_buffer.cc
    output_buffer.cc listener.cc port_owner.cc connector.cc resolver.cc signals.cc socket.cc tls.cc
    tls_stream.cc http_connection.cc http_server.cc datagram_socket.cc
  DEPENDS kvorum_base PkgConfig::LIBSSL PkgConfig::LIBCRYPTO PkgConfig::LIBEVENT
)
