pkg_check_modules(LIBKNOT REQUIRED IMPORTED_TARGET libknot>=3.2 libzscanner)

kvorum_module(kvorum_dns
  SOURCES catalog.cc change.cc feed.cc guard.cc lookup.cc message.cc name_tree.cc notifier.cc
    records.cc responder.cc serial_steps.cc service.cc settings.cc tcp_clients.cc transfer.cc
  DEPENDS kvorum_base kvorum_config kvorum_resp kvorum_net kvorum_client
)
target_link_libraries(kvorum_dns PRIVATE PkgConfig::LIBKNOT)
