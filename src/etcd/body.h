// Body: the fields of a response behind its header. A stored change never changes, so a large body
// names changes instead of containing them. Its size is known at once, as gRPC demands, and the
// front end reads the changes in slices while it sends them. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/event_id.h"

namespace kvorum::etcd {

// What a change looks like in a response.
enum class Form : uint8_t { kKeyValue, kKeyOnly, kEvent, kEventWithPrevious };

//   ids = (difference:varint number:varint)*     the difference of the revision to the one before,
//                                                in zigzag encoding
void append_change_id(std::string& ids, EventId id, uint64_t revision_before);
EventId read_change_id(ByteReader& ids, uint64_t revision_before);

class Body {
 public:
  // Consecutive elements of a repeated field, which belong at `offset` of the literal bytes.
  struct Run {
    size_t offset = 0;
    uint32_t tag = 0;
    Form form = Form::kKeyValue;
    uint64_t bytes = 0;
    std::string ids = {};
    uint64_t last_revision = 0;
  };
  struct Mark {
    size_t offset = 0;
    size_t runs = 0;
    uint64_t size = 0;
  };

  // Only append to it.
  std::string& literal() { return literal_; }
  const std::string& literal() const { return literal_; }
  const std::vector<Run>& runs() const { return runs_; }
  // Appends a field of `bytes` that is read later.
  void refer(uint32_t tag, Form form, EventId id, size_t bytes);

  uint64_t size() const { return literal_.size() + referred_bytes_; }
  size_t held_bytes() const { return literal_.size() + id_bytes_; }

  Mark mark() const { return {literal_.size(), runs_.size(), size()}; }
  // Turns everything that was appended since `begin` into a nested message, behind `first`.
  void nest(const Mark& begin, uint32_t tag, std::string_view first = {});

  //   body = count:varint (offset:varint tag:varint form:u8 bytes:varint ids:string)* literal
  void encode_runs(std::string& out) const;
  static std::optional<Body> decode(std::string_view bytes);

 private:
  std::string literal_;
  std::vector<Run> runs_;
  uint64_t referred_bytes_ = 0;
  size_t id_bytes_ = 0;
  bool may_extend_run_ = false;  // the last run is not inside a nested message
};

}  // namespace kvorum::etcd
