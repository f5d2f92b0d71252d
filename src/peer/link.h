// Link: the two connections from this node to one member. Messages that may be large use the bulk
// connection, which keeps their order. Small and urgent ones use the quick connection, so they
// never wait behind large ones. Belongs to the network's thread.
#pragma once

#include <string>

#include "peer/messages.h"
#include "peer/network_context.h"
#include "peer/outgoing.h"
#include "peer/route.h"
#include "raft/types.h"

namespace kvorum::peer {

class Link {
 public:
  Link(NetworkContext& context, raft::NodeId peer);
  ~Link() { context_.handler.peer_unlinked(peer_); }

  // Sets the address to dial; empty stops dialling.
  void set_address(const std::string& address);
  // Dials immediately, because the peer has just shown that it is alive.
  void hurry();
  // Drops the message if its connection is down or has too much unsent data.
  void send(Message message);

 private:
  // Called when one of the two connections has come up or gone down.
  void on_change();

  NetworkContext& context_;
  const raft::NodeId peer_;
  std::string address_;
  Outgoing quick_;
  Outgoing bulk_;
  Router router_;
};

}  // namespace kvorum::peer
