// Tracking: determines which connections of a loop have to be told of a changed key (CLIENT
// TRACKING). It remembers the keys that were read, with their readers, until they change. For the
// prefixes of broadcasts it collects the changed keys until the turn ends. It does not deal with
// time, order or the protocol.
//
// Each reader is stored with the last change that it saw, so that an older change which passes
// later does not count. Readers that stopped tracking stay in the table until their key changes.
// Owned by one client loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/event_id.h"
#include "base/string_hash.h"
#include "server/session/prefix_tree.h"

namespace kvorum::server {

struct Session;

class Tracking {
 public:
  // The session must have its `tracking` state, and must keep its mode until stop().
  void start(Session& session);
  // The session must not have this prefix yet.
  void add_prefix(Session& session, std::string_view prefix);
  void stop(Session& session);

  bool active() const { return !sessions_.empty(); }
  void for_each(const std::function<void(Session&)>& visit) const;

  // `session` has read `key`, and has seen all changes up to `seen`. If it is remembered already,
  // the first read counts, because the client may still use that value.
  void remember(const Session& session, std::string_view key, EventId seen);
  // `writer` is the CLIENT ID of the connection that changed `key`, or 0. Calls `tell` for the
  // readers that have not seen the change, and forgets them.
  using Tell = std::function<void(Session&)>;
  void changed(std::string_view key, EventId id, uint64_t writer, const Tell& tell);
  // Forgets keys, chosen by `random`, until `keys_max` are left or `most` are removed. Calls `tell`
  // for their readers.
  using TellKey = std::function<void(Session&, std::string_view key)>;
  void evict(size_t keys_max, size_t most, uint64_t random, const TellKey& tell);
  void forget_keys();

  // Sends the keys that changed since the last call to the sessions that asked for their prefix:
  // one array of keys for each prefix.
  using Send = std::function<void(Session&, const std::string& keys)>;
  void broadcast(const Send& send);

  size_t sessions() const { return sessions_.size(); }
  size_t keys() const { return keys_.size(); }
  size_t items() const { return items_; }  // sum of the readers of all keys
  size_t prefixes() const { return prefix_count_; }
  // About the memory of the remembered keys, and of those that await broadcast().
  size_t key_bytes() const { return key_bytes_; }
  size_t broadcast_bytes() const { return broadcast_bytes_; }

 private:
  struct Reader {
    uint64_t session = 0;
    EventId seen;
  };
  // Most keys have one reader. Only those with more need a table.
  struct Readers {
    Reader first;
    std::unique_ptr<std::unordered_map<uint64_t, EventId>> others;
  };
  using Keys = std::unordered_map<std::string, Readers, StringHash, std::equal_to<>>;

  struct Group {
    std::string prefix;
    std::vector<Session*> sessions;
    // The changed keys, each with the connection that changed it last.
    std::map<std::string, uint64_t, std::less<>> changed;
  };

  Session* reader(uint64_t id) const;
  void add_other(Readers& readers, const Reader& reader);
  void note_for_prefixes(std::string_view key, uint64_t writer);
  Keys::iterator some_key(uint64_t random);
  void tell_all(const Keys::value_type& entry, const TellKey& tell);
  void leave(Session& session, std::string_view prefix);

  std::unordered_map<uint64_t, Session*> sessions_;
  size_t readers_ = 0;  // the number of sessions without broadcasts
  Keys keys_;
  size_t items_ = 0;
  size_t key_bytes_ = 0;

  PrefixTree<Group> groups_;
  size_t prefix_count_ = 0;
  std::vector<Group*> touched_;  // groups with changed keys
  size_t broadcast_bytes_ = 0;
};

// A complete RESP array with one key.
std::string array_of_key(std::string_view key);

}  // namespace kvorum::server
