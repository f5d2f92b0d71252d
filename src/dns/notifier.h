// Notifier: tells the secondaries about changed zones (RFC 1996), and repeats that until they
// reply.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "dns/message.h"
#include "dns/name_tree.h"

namespace kvorum::dns {

class Notifier {
 public:
  using Send = std::function<void(const net::SocketAddress&, std::string_view)>;

  explicit Notifier(const Settings& settings) : settings_(settings) {}

  void send_due(NameTree& tree, Monotonic now, const Send& send);
  // Ignores everything but the replies to notifications.
  void receive(const net::SocketAddress& peer, std::string_view bytes);

 private:
  struct Notice {
    uint16_t id = 0;
    unsigned attempts = 0;
    Monotonic due{0};
  };

  const Settings& settings_;
  Message message_;
  Query reply_;
  std::map<std::pair<std::string, size_t>, Notice> notices_;  // by zone and secondary
  uint16_t last_id_ = 0;
};

}  // namespace kvorum::dns
