#include "frontend/consul/kv/recent_changes.h"

#include <algorithm>
#include <vector>

namespace kvorum::consul {

namespace {

// For the tombstones, and again for the changes.
constexpr size_t kRecentBytesMax = size_t{4} << 20;

size_t remembered_bytes(std::string_view key) {
  constexpr size_t kOverheadBytes = 96;
  return kOverheadBytes + key.size();
}

}  // namespace

void RecentChanges::add(const std::string& key, uint64_t revision, bool deleted) {
  changes_.emplace_back(revision, key);
  for (change_bytes_ += remembered_bytes(key); change_bytes_ > kRecentBytesMax;
       changes_.pop_front()) {
    changes_after_ = changes_.front().first;
    change_bytes_ -= remembered_bytes(changes_.front().second);
  }
  if (!deleted || revision <= tombstones_after_) return;
  if (tombstones_.insert_or_assign(key, revision).second) tombstone_bytes_ += remembered_bytes(key);
  if (tombstone_bytes_ > kRecentBytesMax) forget_older_tombstones();
}

// Half at a time, because each time raises the index of results that have not changed.
void RecentChanges::forget_older_tombstones() {
  std::vector<uint64_t> revisions;
  for (const auto& [key, revision] : tombstones_) revisions.push_back(revision);
  const auto median = revisions.begin() + std::ssize(revisions) / 2;
  std::nth_element(revisions.begin(), median, revisions.end());
  tombstones_after_ = *median;
  std::erase_if(tombstones_, [this](const auto& each) { return each.second <= tombstones_after_; });
  tombstone_bytes_ = 0;
  for (const auto& [key, revision] : tombstones_) tombstone_bytes_ += remembered_bytes(key);
}

uint64_t RecentChanges::last_deletion(std::string_view key, bool is_prefix) const {
  uint64_t last = tombstones_after_;
  for (auto each = tombstones_.lower_bound(key); each != tombstones_.end(); ++each) {
    if (is_prefix ? !each->first.starts_with(key) : each->first != key) break;
    last = std::max(last, each->second);
  }
  return last;
}

bool RecentChanges::has_change_after(uint64_t revision,
                                     FunctionRef<bool(std::string_view key)> matters) const {
  for (auto each = changes_.rbegin(); each != changes_.rend() && each->first > revision; ++each) {
    if (matters(each->second)) return true;
  }
  return revision < changes_after_;
}

}  // namespace kvorum::consul
