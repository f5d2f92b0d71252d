#include "state/collection/stream_references.h"

#include <algorithm>

namespace kvorum::command {

StreamReferences::StreamReferences(Stream& stream, ReferencePolicy policy) : policy_(policy) {
  if (policy == ReferencePolicy::kKeep) return;
  StreamGroup::for_each(stream, [this](std::string_view, StreamGroup& group) {
    if (policy_ == ReferencePolicy::kRespect) {
      removable_max_ = std::min(removable_max_, group.last());
    }
    if (group.pending() > 0) holders_.push_back({group});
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
  for (Holder& holder : holders_) {
    if (holder.changed) holder.group.save();
  }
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
