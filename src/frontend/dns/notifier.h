// Notifier: tells the secondaries about changed zones (RFC 1996), and repeats that until they
// reply.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "frontend/dns/message.h"
#include "frontend/dns/name_tree.h"
#include "frontend/dns/serial_steps.h"
#include "frontend/dns/tsig.h"

namespace kvorum::dns {

class Notifier {
 public:
  Notifier(const Settings& settings, SerialSteps& steps) : settings_(settings), steps_(steps) {}

  void send_due(NameTree& tree, Monotonic now, const Send& send);
  // Ignores everything but the replies of secondaries.
  void receive(const net::SocketAddress& peer, std::string_view bytes, Monotonic now);

 private:
  struct Notice {
    uint16_t id = 0;
    unsigned attempts = 0;
    Monotonic due{0};
    Signer signer{nullptr};
  };

  const Settings& settings_;
  SerialSteps& steps_;
  Message message_;
  Query reply_;
  std::map<Recipient, Notice> notices_;
  uint16_t last_id_ = 0;
};

}  // namespace kvorum::dns
