// StreamReferences: what all consumer groups of a stream still need. A group refers to an entry
// until it has read and acknowledged it.
#pragma once

#include <cstdint>
#include <vector>

#include "state/collection/stream_group.h"

namespace kvorum::command {

// What the removal of an entry does about references to it.
enum class ReferencePolicy : uint8_t {
  kKeep,     // KEEPREF: it stays pending
  kDelete,   // DELREF: it is no longer pending in any group
  kRespect,  // ACKED: it is only removed if there are none
};

class StreamReferences {
 public:
  StreamReferences(Stream& stream, ReferencePolicy policy);

  // Applies the policy to an entry. False: the entry must stay.
  bool prepare_removal(StreamId id);
  // All entries after this one must stay.
  StreamId removable_max() const { return removable_max_; }
  // Call this at the end. With kDelete, nothing else may have changed a group since the start.
  void save();

 private:
  struct Holder {
    StreamGroup group;      // without its name, which may be long
    uint64_t position = 0;  // among all groups
    bool changed = false;
  };

  Stream& stream_;
  const ReferencePolicy policy_;
  StreamId removable_max_ = kStreamIdMax;
  std::vector<Holder> holders_;  // the groups with pending entries
};

// Returns how many entries it removed.
uint64_t trim_stream(StreamEdit& stream, const StreamTrim& rule, ReferencePolicy policy);

}  // namespace kvorum::command
