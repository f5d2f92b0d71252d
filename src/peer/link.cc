#include "peer/link.h"

#include <fmt/format.h>

#include <utility>

namespace kvorum::peer {

Link::Link(NetworkContext& context, raft::NodeId peer)
    : context_(context),
      peer_(peer),
      quick_(context, peer, Purpose::kLink, [this] { on_change(); }),
      bulk_(context, peer, Purpose::kBulk, [this] { on_change(); }) {}

void Link::set_address(const std::string& address) {
  address_ = address;
  quick_.set_address(address);
  bulk_.set_address(address);
}

void Link::hurry() {
  quick_.hurry();
  bulk_.hurry();
}

void Link::send(Message message) {
  Route route = router_.route(message);
  if (route.urgent) quick_.send(std::move(*route.urgent));
  if (route.message == Route::Connection::kNone) return;
  (route.message == Route::Connection::kBulk ? bulk_ : quick_).send(std::move(message));
}

void Link::on_change() {
  if (!quick_.up() || !bulk_.up()) return context_.handler.peer_unlinked(peer_);
  context_.notes.say(note_subject(peer_), NoteSeverity::kInfo,
                     fmt::format("linked to node {} at {}", peer_, address_));
  context_.handler.peer_linked(peer_);
}

}  // namespace kvorum::peer
