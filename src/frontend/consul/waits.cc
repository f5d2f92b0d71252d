#include "frontend/consul/waits.h"

#include <utility>

namespace kvorum::consul {

uint64_t Waits::add(const std::vector<Awaited>& awaited, std::function<void()> wake) {
  Waiter& waiter = waiters_[++last_id_];
  waiter.wake = std::move(wake);
  for (const auto& [name, is_prefix] : awaited) {
    if (is_prefix) {
      waiter.prefixes.push_back(prefixes_.emplace(name, last_id_));
      prefix_lengths_.insert(name.size());
    } else {
      waiter.names.push_back(names_.emplace(name, last_id_));
    }
  }
  return last_id_;
}

void Waits::remove(uint64_t id) {
  if (auto removed = waiters_.extract(id)) unlist(removed.mapped());
}

void Waits::unlist(Waiter& waiter) {
  for (const Index::iterator name : std::exchange(waiter.names, {})) names_.erase(name);
  for (const Index::iterator prefix : std::exchange(waiter.prefixes, {})) {
    prefix_lengths_.erase(prefix_lengths_.find(prefix->first.size()));
    prefixes_.erase(prefix);
  }
}

void Waits::note(const Index& index, std::string_view name) {
  for (auto found = index.find(name); found != index.end(); found = index.find(name)) {
    due_.push_back(found->second);
    unlist(waiters_.at(found->second));
  }
}

void Waits::note_change(std::string_view name) {
  note(names_, name);
  for (auto next = prefix_lengths_.begin(); next != prefix_lengths_.end();) {
    const size_t length = *next;
    if (length > name.size()) break;
    note(prefixes_, name.substr(0, length));
    next = prefix_lengths_.upper_bound(length);
  }
}

void Waits::note_change_of_all() {
  for (auto& [id, waiter] : waiters_) {
    due_.push_back(id);
    unlist(waiter);
  }
}

bool Waits::wake_next() {
  if (due_.empty()) return false;
  const auto woken = waiters_.extract(due_.front());
  due_.pop_front();
  if (woken) woken.mapped().wake();
  return true;
}

}  // namespace kvorum::consul
