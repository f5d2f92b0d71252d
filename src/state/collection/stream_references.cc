#include "state/collection/stream_references.h"

#include <algorithm>

#include "state/memory/unpaid_reads.h"

namespace kvorum::command {

StreamReferences::StreamReferences(Stream& stream, ReferencePolicy policy)
    : stream_(stream), policy_(policy) {
  if (policy == ReferencePolicy::kKeep) return;
  uint64_t position = 0;
  StreamGroup::for_each(stream, [&](std::string_view, StreamGroup& group) {
    if (policy_ == ReferencePolicy::kRespect) {
      removable_max_ = std::min(removable_max_, group.last());
    }
    if (group.pending() > 0) {
      holders_.push_back({group, position});
      holders_.back().group.set_name({});
    }
    ++position;
  });
}

bool StreamReferences::prepare_removal(StreamId id) {
  if (id > removable_max_) return false;
  for (Holder& holder : holders_) {
    if (policy_ == ReferencePolicy::kDelete) {
      if (holder.group.erase_pending(id)) holder.changed = true;
    } else if (holder.group.find_pending(id)) {
      return false;
    }
  }
  return true;
}

void StreamReferences::save() {
  if (std::ranges::none_of(holders_, &Holder::changed)) return;
  const UnpaidReads unpaid(stream_.body().keys());
  uint64_t position = 0;
  auto holder = holders_.begin();
  StreamGroup::for_each(stream_, [&](std::string_view name, StreamGroup&) {
    if (holder == holders_.end() || holder->position != position++) return;
    if (holder->changed) {
      holder->group.set_name(std::string(name));
      holder->group.save();
      holder->group.set_name({});
    }
    ++holder;
  });
}

uint64_t trim_stream(StreamEdit& stream, const StreamTrim& rule, ReferencePolicy policy) {
  if (policy == ReferencePolicy::kKeep) return stream.trim(rule);
  StreamReferences references(stream, policy);
  const uint64_t removed = stream.trim_if(rule, references.removable_max(), [&](StreamId id) {
    return references.prepare_removal(id);
  });
  references.save();
  return removed;
}

}  // namespace kvorum::command
