#include "tests/sim/cache/cache_watcher.h"

#include <algorithm>

#include "tests/sim/simulation.h"

namespace kvorum::sim {

CacheWatcher::CacheWatcher(Simulation& simulation, size_t number, const CacheChanges& changes)
    : world_(simulation.world()),
      number_(number),
      changes_(changes),
      connection_(simulation, fmt::format("cache watcher {}", number), kCacheDatabase) {
  connection_.on_message([this](const resp::Value& message) { take(message); });
}

void CacheWatcher::tick(bool stays) {
  if (!connection_.tick(stays)) {
    is_subscribed_ = false;
    return;
  }
  if (is_subscribed_) return;
  is_subscribed_ = true;
  const std::string from = position_ ? position_->to_string() : "now";
  connection_.send({"PSUBSCRIBE", fmt::format("__watch__@{}:*", from)},
                   [this](const resp::Value& reply) {
                     is_subscribed_ = !reply.is_error();
                     if (reply.text.starts_with("COMPACTED ")) position_.reset();
                   });
}

//   message = "pmessage" pattern "__watch__:<key>" "<name> <id>[ <value>]"
void CacheWatcher::take(const resp::Value& message) {
  const std::string& channel = message.elements.at(2).text;
  const std::string& payload = message.elements.at(3).text;
  const std::string name = payload.substr(0, payload.find(' '));
  const std::string rest = payload.substr(name.size() + 1);
  const EventId id = EventId::parse(rest.substr(0, rest.find(' '))).value();
  if (name == "lost") {
    ++losses_;
    excused_through_ =
        std::max(excused_through_, connection_.node().store().applied_state().history.last);
    return;
  }
  const bool is_sync = name == "sync";
  if (!position_ && !is_sync) world_.violated("cache watcher {} begins without sync", number_);
  if (position_) {
    if (is_sync ? id < *position_ : id <= *position_) {
      world_.violated("cache watcher {} gets {} {} after {}", number_, name, id, *position_);
    }
    check_told_before(is_sync ? id.next() : id);
  }
  position_ = id;
  if (is_sync) return;
  ++changes_told_;
  const std::string change = fmt::format("{} {}", name, channel.substr(channel.find(':') + 1));
  if (const auto known = changes_.find(id); known != changes_.end() && known->second != change) {
    world_.violated("cache watcher {} gets {} as {}, not {}", number_, id, change, known->second);
  }
}

void CacheWatcher::check_told_before(EventId id) const {
  const auto next = changes_.upper_bound(std::max(*position_, excused_through_));
  if (next == changes_.end() || next->first >= id) return;
  world_.violated("cache watcher {}, which is at {}, got neither {} ({}) nor `lost`", number_,
                  *position_, next->first, next->second);
}

void CacheWatcher::check_final_state() const {
  if (position_ && connection_.must_be_served()) check_told_before({UINT64_MAX, 0});
}

}  // namespace kvorum::sim
