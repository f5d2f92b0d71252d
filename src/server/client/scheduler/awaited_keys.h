// AwaitedKeys: the keys at which the blocked requests of a client loop wait, and which of them are
// *ready*: they have changed since their waiters last looked. All readers of a ready key run again.
// Its takers stand in line, which BlockedWrites serves. Part of the Scheduler.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/event_id.h"
#include "base/string_hash.h"
#include "state/event.h"

namespace kvorum::server {

class AwaitedKeys {
 public:
  struct Key {
    std::set<uint32_t> readers;  // the slots of their sessions
    size_t takers = 0;
    bool ready = false;  // for the takers
    // The first entry that a stream got since it had nothing for any taker.
    std::optional<EventId> first_entry = {};
    // The last batch that may add elements for which no try follows in that batch.
    uint64_t unsettled_batch = 0;
  };

  // `listen` is called when a key gets its first waiter, and when it loses its last.
  using Listen = std::function<void(std::string_view key, bool awaited)>;
  explicit AwaitedKeys(Listen listen) : listen_(std::move(listen)) {}

  // A reader may name a key twice.
  void add_reader(const std::string& key, uint32_t slot) { add(key).readers.insert(slot); }
  void remove_reader(const std::string& key, uint32_t slot);
  void add_taker(const std::string& key) { ++add(key).takers; }
  void remove_taker(const std::string& key);

  bool empty() const { return keys_.empty(); }
  // Null if the key has no takers.
  Key* find_taken(std::string_view key);

  // These add the readers that should run again to `woken`.
  void changed(const command::HistoryEvent& event, std::set<uint32_t>& woken);
  void all_changed(std::set<uint32_t>& woken);

  void set_ready(std::string_view key);
  // In the order in which they became ready. Some may have been served since.
  std::vector<std::string> take_ready() { return std::exchange(ready_, {}); }

 private:
  using Keys = std::unordered_map<std::string, Key, StringHash, std::equal_to<>>;

  Key& add(const std::string& key);
  void erase_if_unused(Keys::iterator key);

  const Listen listen_;
  Keys keys_;
  std::vector<std::string> ready_;
};

}  // namespace kvorum::server
