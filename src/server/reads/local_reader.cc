#include "server/reads/local_reader.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::server {

std::string_view why_view_is_lost(const replica::NodeState& state) {
  if (!state.read_only.load()) return command::kViewLost;
  return "DAMAGED this node's store is damaged, and this command needs data that are lost or may "
         "be outdated; 'kvorum salvage' lists the lost keys and saves the others";
}

storage::View& LocalReader::view() {
  if (looks_ > 0) return *view_;
  ++uses_;
  uint64_t applied = state_.applied_index.load();
  // If an entry is executed in parts, the revision changes before the index.
  const bool newest =
      view_index_ == applied && view_revision_ == state_.revision.load(std::memory_order_acquire);
  if (view_ != nullptr && newest && reader_->consistent()) return *view_;
  finish_turn();
  // Read before the view is taken, so the view contains everything up to it.
  view_revision_ = state_.revision.load(std::memory_order_acquire);
  view_ = &reader_->begin();
  view_index_ = applied;
  return *view_;
}

const command::DataView& LocalReader::data_view() {
  storage::View& current = view();
  return data_ ? *data_ : data_.emplace(current);
}

UnixMillis LocalReader::now(Monotonic at) const {
  const UnixMillis logged = state_.applied_stamp.load(std::memory_order_acquire);
  const UnixMillis told = state_.cluster_time.for_reads(at);
  const uint64_t index = looks_ > 0 ? view_index_ : state_.applied_index.load();
  if (index >= state_.cluster_time.valid_from()) return std::max(logged, told);
  return looks_ > 0 ? view_->applied_state().stamp : logged;
}

void LocalReader::finish_turn() {
  CHECK(looks_ == 0, "a view is released while it is read");
  if (view_ == nullptr) return;
  data_.reset();
  reader_->end();
  view_ = nullptr;
}

}  // namespace kvorum::server
