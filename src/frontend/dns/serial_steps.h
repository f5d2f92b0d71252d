// SerialSteps: brings back secondaries that hold a serial from before a restore or an import which
// looks newer than ours, and so would ignore this cluster. After a change, each secondary is asked
// for its serial. One that is ahead is offered the zone with a serial halfway around the circle,
// from which ours is newer again (RFC 1982 7). This needs a recovered cluster, or an SOA key with a
// serial: a cluster that was founded by mistake must not replace what the secondaries have.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "frontend/dns/backend.h"
#include "frontend/dns/message.h"
#include "frontend/dns/name_tree.h"

namespace kvorum::dns {

using Send = std::function<void(const net::SocketAddress&, std::string_view)>;
// A zone, and the index of a secondary.
using Recipient = std::pair<std::string, size_t>;

class SerialSteps {
 public:
  SerialSteps(const Settings& settings, Backend& backend)
      : settings_(settings), backend_(backend) {}

  void zone_changed(const NameTree& tree, const Recipient& recipient, Monotonic now);
  // Sends the questions that are due. Returns who must be notified of another serial.
  std::vector<Recipient> advance(const NameTree& tree, Monotonic now, const Send& send);
  // Ignores everything but the replies to these questions.
  void receive(const net::SocketAddress& peer, const Query& reply, Monotonic now);
  // The serial to show to `peer` instead of the zone's own, if any.
  std::optional<uint32_t> step_for(std::string_view zone, const net::SocketAddress& peer) const;

 private:
  struct Inquiry {
    Monotonic due{0};
    uint16_t id = 0;
    std::optional<uint32_t> serial = {};  // the secondary's
    Monotonic seen_at{0};                 // when it first answered with that
    std::optional<uint32_t> step = {};
    unsigned questions = 0;
  };

  // Returns false if the secondary needs no step.
  bool judge(const NameTree& tree, const Recipient& recipient, Inquiry& inquiry);

  const Settings& settings_;
  Backend& backend_;
  Message message_;
  std::map<Recipient, Inquiry> inquiries_;
  uint16_t last_id_ = 0;
};

}  // namespace kvorum::dns
