kvorum_module(kvorum_peer
  SOURCES ask_member.cc cancellable_wait.cc codec.cc frame_reader.cc handshake.cc incoming.cc link.cc
    network.cc outgoing.cc proof.cc route.cc snapshot_folder.cc snapshot_protocol.cc snapshot_receiver.cc snapshot_sender.cc
    snapshot_socket.cc snapshot_transfer.cc
  DEPENDS kvorum_base kvorum_resp kvorum_raft kvorum_net kvorum_storage PkgConfig::HIREDIS PkgConfig::LIBCRYPTO
)
