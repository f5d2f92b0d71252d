// ExpectedReads: the changes of the keys that tracking connections read in a batch. Changes pass
// before the replies of their batch arrive, so they are kept until it is known which of them each
// read has seen. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/session/tracking_state.h"

namespace kvorum::server {

class ExpectedReads {
 public:
  struct Change {
    EventId id;
    uint64_t writer = 0;  // its CLIENT ID, if it is a tracking connection of this loop
    WriteReference write;
    bool told = false;  // the writer gets an invalidation for it
  };
  struct Key {
    EventId since;                // `changes` has all that have passed after this one
    std::vector<Change> changes;  // ascending
    size_t readers = 0;
  };

  // Keeps the key's changes after `passed` until the result is destroyed.
  std::shared_ptr<const void> expect(std::string_view name, EventId passed) {
    auto& entry = *keys_->try_emplace(std::string(name), Key{passed, {}}).first;
    ++entry.second.readers;
    return {&entry, [keys = keys_](Keys::value_type* released) {
              if (--released->second.readers == 0) keys->erase(keys->find(released->first));
            }};
  }
  // Null if nobody expects the key.
  Key* find(std::string_view name) {
    const auto found = keys_->find(name);
    return found != keys_->end() ? &found->second : nullptr;
  }
  void changed(std::string_view name, const Change& change) {
    constexpr size_t kChangesMax = 8192;
    Key* key = keys_->empty() ? nullptr : find(name);
    if (key == nullptr) return;
    if (key->changes.size() == kChangesMax) {
      key->since = key->changes[kChangesMax / 2 - 1].id;
      key->changes.erase(key->changes.begin(), key->changes.begin() + kChangesMax / 2);
    }
    key->changes.push_back(change);
  }
  // Changes up to `passed` were skipped.
  void lost(EventId passed) {
    for (auto& [name, key] : *keys_) key = {passed, {}, key.readers};
  }

 private:
  using Keys = std::unordered_map<std::string, Key, StringHash, std::equal_to<>>;
  std::shared_ptr<Keys> keys_ = std::make_shared<Keys>();  // sessions may outlive this
};

}  // namespace kvorum::server
