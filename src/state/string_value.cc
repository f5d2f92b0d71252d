#include "state/string_value.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/check.h"
#include "state/collection/stored.h"
#include "state/history.h"

namespace kvorum::command {
namespace {

constexpr std::array<char, size_t{1} << kWholeChunkBits> kZeroChunk{};

// False if `visit` wants no more.
bool visit_zeros(uint64_t& at, uint64_t end, const StringValue::Visit& visit) {
  while (at < end) {
    const uint64_t bytes = std::min<uint64_t>(end - at, kZeroChunk.size());
    if (!visit(at, {kZeroChunk.data(), bytes})) return false;
    at += bytes;
  }
  return true;
}

}  // namespace

StringHead StringHead::decode(std::string_view stored) {
  ByteReader reader(stored);
  StringHead head;
  head.body = read_event_id(reader);
  head.size = reader.varint();
  head.chunk_bits = reader.u8();
  head.last_delta = read_event_id(reader);
  head.snapshot = read_event_id(reader);
  head.delta_bytes = reader.varint();
  CHECK(reader.ok() && head.chunk_bits <= kWholeChunkBits, "the head of a string is damaged");
  head.note = reader.rest();
  return head;
}

void StringHead::encode(std::string& out) const {
  out.clear();
  ByteWriter writer(out);
  write_event_id(writer, body);
  writer.varint(size);
  writer.u8(chunk_bits);
  write_event_id(writer, last_delta);
  write_event_id(writer, snapshot);
  writer.varint(delta_bytes);
  writer.raw(note);
}

void StringHead::end_deltas(EventId id) {
  last_delta = snapshot = id;
  delta_bytes = 0;
}

std::string StringHead::prefix() const {
  std::string key;
  append_body_id(key, body);
  return key;
}

Joined StringHead::row(uint64_t offset) const {
  return Joined(body_id_bytes(body),
                NumberBytes::u32_be(static_cast<uint32_t>(offset >> chunk_bits)));
}

bool is_all_zeros(std::string_view chunk) {
  return std::string_view(kZeroChunk.data(), kZeroChunk.size()).starts_with(chunk);
}

StringValue::StringValue(storage::View& view, const std::optional<storage::Record>& stored)
    : view_(&view) {
  if (!stored) return;
  header_ = stored->header;
  header_->type = storage::ValueType::kString;
  if (stored->header.type == storage::kChunkedString) {
    head_ = StringHead::decode(stored->value);
  } else {
    plain_ = stored->value;
  }
}

void StringValue::read(uint64_t offset, std::span<char> into) const {
  std::ranges::fill(into, '\0');
  if (!head_) {
    if (offset < plain_.size()) plain_.copy(into.data(), into.size(), offset);
    return;
  }
  while (!into.empty() && offset < head_->size) {
    const uint64_t within = offset & (head_->chunk_bytes() - 1);
    const uint64_t bytes = std::min<uint64_t>(into.size(), head_->chunk_bytes() - within);
    const std::optional<std::string_view> chunk = view_->element(head_->row(offset));
    if (chunk && within < chunk->size()) chunk->copy(into.data(), bytes, within);
    offset += bytes;
    into = into.subspan(bytes);
  }
}

std::string_view StringValue::range(uint64_t begin, uint64_t end, std::string& buffer) const {
  if (!head_) return plain_.substr(begin, end - begin);
  if (end - begin <= head_->chunk_bytes()) {
    buffer.resize(end - begin);
    read(begin, buffer);
  } else {
    buffer.clear();
    append_range(begin, end, buffer);
  }
  return buffer;
}

void StringValue::append_to(std::string& out) const {
  append_range(0, size(), out);
}

void StringValue::append_range(uint64_t begin, uint64_t end, std::string& out) const {
  out.reserve(out.size() + end - begin);
  for_each_piece(begin, end, [&out](uint64_t, std::string_view piece) {
    out.append(piece);
    return true;
  });
}

// If the view is lost, chunks may be missing or longer than the head says.
void StringValue::for_each_piece(uint64_t begin, uint64_t end, const Visit& visit) const {
  if (begin >= end) return;
  if (!head_) {
    visit(begin, plain_.substr(begin, end - begin));
    return;
  }
  const std::string prefix = head_->prefix();
  uint64_t at = begin;
  bool wanted = true;
  view_->for_each_element(head_->row(begin), [&](std::string_view row, std::string_view chunk) {
    if (!row.starts_with(prefix)) return false;
    const uint64_t first = uint64_t{get_u32_be(row.data() + prefix.size())} << head_->chunk_bits;
    const uint64_t until = std::min(first + chunk.size(), end);
    wanted = visit_zeros(at, std::min(first, end), visit);
    if (wanted && at < until) {
      wanted = visit(at, chunk.substr(at - first, until - at));
      at = until;
    }
    return wanted && at < end;
  });
  if (wanted) visit_zeros(at, end, visit);
}

}  // namespace kvorum::command
