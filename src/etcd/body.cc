#include "etcd/body.h"

#include <utility>

#include "grpc/protobuf.h"

namespace kvorum::etcd {

void append_change_id(std::string& ids, EventId id, uint64_t revision_before) {
  const bool falls = id.revision < revision_before;
  const uint64_t distance = falls ? revision_before - id.revision : id.revision - revision_before;
  ByteWriter writer(ids);
  writer.varint(2 * distance - (falls ? 1 : 0));
  writer.varint(id.change);
}

EventId read_change_id(ByteReader& ids, uint64_t revision_before) {
  const uint64_t zigzag = ids.varint();
  const uint64_t distance = (zigzag + 1) / 2;
  return {zigzag % 2 == 1 ? revision_before - distance : revision_before + distance,
          static_cast<uint32_t>(ids.varint())};
}

void Body::refer(uint32_t tag, Form form, EventId id, size_t bytes) {
  if (!may_extend_run_ || runs_.back().offset != literal_.size() || runs_.back().tag != tag ||
      runs_.back().form != form) {
    runs_.push_back({literal_.size(), tag, form});
  }
  may_extend_run_ = true;
  Run& run = runs_.back();
  id_bytes_ -= run.ids.size();
  append_change_id(run.ids, id, std::exchange(run.last_revision, id.revision));
  id_bytes_ += run.ids.size();
  run.bytes += bytes;
  referred_bytes_ += bytes;
}

void Body::nest(const Mark& begin, uint32_t tag, std::string_view first) {
  std::string prefix;
  grpc::MessageWriter(prefix).begin_nested(tag, first.size() + size() - begin.size);
  prefix.append(first);
  literal_.insert(begin.offset, prefix);
  for (size_t run = begin.runs; run < runs_.size(); ++run) runs_[run].offset += prefix.size();
  may_extend_run_ = false;
}

void Body::encode_runs(std::string& out) const {
  ByteWriter writer(out);
  writer.varint(runs_.size());
  for (const Run& run : runs_) {
    writer.varint(run.offset);
    writer.varint(run.tag);
    writer.u8(static_cast<uint8_t>(run.form));
    writer.varint(run.bytes);
    writer.string(run.ids);
  }
}

std::optional<Body> Body::decode(std::string_view bytes) {
  Body body;
  ByteReader reader(bytes);
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    Run& run = body.runs_.emplace_back();
    run.offset = reader.varint();
    run.tag = static_cast<uint32_t>(reader.varint());
    run.form = static_cast<Form>(reader.u8());
    run.bytes = reader.varint();
    run.ids = reader.string();
    body.referred_bytes_ += run.bytes;
    body.id_bytes_ += run.ids.size();
  }
  if (!reader.ok()) return std::nullopt;
  body.literal_ = reader.rest();
  return body;
}

}  // namespace kvorum::etcd
