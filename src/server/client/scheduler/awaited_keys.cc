#include "server/client/scheduler/awaited_keys.h"

#include "base/check.h"

namespace kvorum::server {

AwaitedKeys::Key& AwaitedKeys::add(const std::string& key) {
  const auto [found, is_new] = keys_.try_emplace(key);
  if (is_new) listen_(key, true);
  return found->second;
}

void AwaitedKeys::erase_if_unused(Keys::iterator key) {
  if (key->second.takers > 0 || !key->second.readers.empty()) return;
  listen_(key->first, false);
  keys_.erase(key);
}

void AwaitedKeys::remove_reader(const std::string& key, uint32_t slot) {
  const auto found = keys_.find(key);
  if (found != keys_.end() && found->second.readers.erase(slot) > 0) erase_if_unused(found);
}

void AwaitedKeys::remove_taker(const std::string& key) {
  const auto found = keys_.find(key);
  CHECK(found != keys_.end() && found->second.takers > 0, "a taker leaves a key twice");
  if (--found->second.takers == 0) found->second = {std::move(found->second.readers)};
  erase_if_unused(found);
}

AwaitedKeys::Key* AwaitedKeys::find_taken(std::string_view key) {
  const auto found = keys_.find(key);
  return found != keys_.end() && found->second.takers > 0 ? &found->second : nullptr;
}

void AwaitedKeys::set_ready(std::string_view key) {
  Key* const found = find_taken(key);
  if (found != nullptr && !std::exchange(found->ready, true)) ready_.emplace_back(key);
}

void AwaitedKeys::changed(const command::HistoryEvent& event, std::set<uint32_t>& woken) {
  const auto found = keys_.empty() ? keys_.end() : keys_.find(event.key);
  if (found == keys_.end()) return;
  Key& key = found->second;
  // Only reads of streams wait.
  using enum command::NotifyClass;
  if (event.kind->notify == kStream || event.kind->notify == kGeneric) {
    woken.insert(key.readers.begin(), key.readers.end());
  }
  if (key.takers == 0) return;
  if (!key.first_entry && event.kind->number == command::events::kXAdd.number) {
    key.first_entry = event.id;
  }
  if (!std::exchange(key.ready, true)) ready_.push_back(found->first);
}

void AwaitedKeys::all_changed(std::set<uint32_t>& woken) {
  for (const auto& [name, key] : keys_) {
    woken.insert(key.readers.begin(), key.readers.end());
    set_ready(name);
  }
}

}  // namespace kvorum::server
