// SessionTable: the sessions of one client loop. Each has a slot, so a message that carries a slot
// and a CLIENT ID finds its session, or finds that the session has ended. Used by the loop's thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

#include "net/connection.h"
#include "server/session/session.h"

namespace kvorum::server {

// What a client's connection calls, together with the session.
class SessionHandler : public net::ConnectionHandler {
 public:
  Session session;
};

class SessionTable {
 public:
  // Sets the session's id and slot.
  void add(std::unique_ptr<SessionHandler> handler, uint64_t session_id);
  // Destroys the session and its handler.
  void remove(const Session& session);

  // Null if the session has ended.
  Session* find(uint32_t slot, uint64_t session_id) const {
    if (slot >= handlers_.size() || !handlers_[slot]) return nullptr;
    Session& session = handlers_[slot]->session;
    return session.id == session_id ? &session : nullptr;
  }
  Session* find(const SessionReference& reference) const {
    return find(reference.slot, reference.session_id);
  }
  Session* find(uint64_t session_id) const;
  size_t size() const { return by_id_.size(); }

  using Visit = std::function<void(Session&)>;
  void for_each(const Visit& visit) const;
  // Visits the next part of the sessions. `parts` calls visit all of them.
  void for_next_part(size_t parts, const Visit& visit);

 private:
  std::vector<std::unique_ptr<SessionHandler>> handlers_;  // by slot; null if the slot is free
  std::vector<uint32_t> free_slots_;
  std::unordered_map<uint64_t, Session*> by_id_;
  size_t next_visited_ = 0;  // the slot at which for_next_part() continues
};

}  // namespace kvorum::server
