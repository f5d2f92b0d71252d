#include "server/session/session_table.h"

#include <utility>

namespace kvorum::server {

void SessionTable::add(std::unique_ptr<SessionHandler> handler, uint64_t session_id) {
  uint32_t slot = 0;
  if (free_slots_.empty()) {
    slot = static_cast<uint32_t>(handlers_.size());
    handlers_.emplace_back();
  } else {
    slot = free_slots_.back();
    free_slots_.pop_back();
  }
  handler->session.id = session_id;
  handler->session.slot = slot;
  by_id_.emplace(session_id, &handler->session);
  handlers_[slot] = std::move(handler);
}

void SessionTable::remove(const Session& session) {
  const uint32_t slot = session.slot;
  free_slots_.push_back(slot);
  by_id_.erase(session.id);
  handlers_[slot].reset();
}

Session* SessionTable::find(uint64_t session_id) const {
  const auto found = by_id_.find(session_id);
  return found == by_id_.end() ? nullptr : found->second;
}

void SessionTable::for_each(const Visit& visit) const {
  for (const auto& handler : handlers_) {
    if (handler) visit(handler->session);
  }
}

void SessionTable::for_next_part(size_t parts, const Visit& visit) {
  for (size_t left = handlers_.size() / parts + 1; left > 0; --left) {
    if (next_visited_ >= handlers_.size()) next_visited_ = 0;
    if (next_visited_ == handlers_.size()) return;
    if (const auto& handler = handlers_[next_visited_++]) visit(handler->session);
  }
}

}  // namespace kvorum::server
