#include "state/collection/stream_id.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>

#include "base/bytes.h"

namespace kvorum::command {
namespace {

constexpr uint64_t kMax = std::numeric_limits<uint64_t>::max();

// Redis falls back to strtoull(), which accepts leading zeros, spaces and a sign. It refuses a
// canonical negative number before that.
std::optional<uint64_t> parse_part(std::string_view text) {
  if (text.size() > 1 && text[0] == '-' && text[1] >= '1' && text[1] <= '9') return std::nullopt;
  const std::string terminated(text.substr(0, text.find('\0')));
  char* end = nullptr;
  errno = 0;
  const unsigned long long value = std::strtoull(terminated.c_str(), &end, 10);
  if (errno != 0 || terminated.empty() || end != terminated.c_str() + terminated.size()) {
    return std::nullopt;
  }
  return value;
}

constexpr size_t kTextBytesMax = 127;

}  // namespace

std::optional<StreamId> StreamId::next() const {
  if (seq < kMax) return StreamId{ms, seq + 1};
  if (ms < kMax) return StreamId{ms + 1, 0};
  return std::nullopt;
}

std::optional<StreamId> StreamId::previous() const {
  if (seq > 0) return StreamId{ms, seq - 1};
  if (ms > 0) return StreamId{ms - 1, kMax};
  return std::nullopt;
}

std::string StreamId::to_string() const {
  const fmt::format_int first(ms);
  const fmt::format_int second(seq);
  return std::string(first.data(), first.size()).append("-").append(second.data(), second.size());
}

StreamId read_stream_id(ByteReader& reader) {
  StreamId id;
  id.ms = reader.varint();
  id.seq = reader.varint();
  return id;
}

void write_stream_id(ByteWriter& writer, StreamId id) {
  writer.varint(id.ms);
  writer.varint(id.seq);
}

StreamId stream_id_in(std::string_view row) {
  return {get_u64_be(row.data()), get_u64_be(row.data() + sizeof(uint64_t))};
}

std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_seq) {
  if (text.size() > kTextBytesMax) return std::nullopt;
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = parse_part(text.substr(0, dash));
  if (!ms) return std::nullopt;
  if (dash == std::string_view::npos) return StreamId{*ms, missing_seq};
  const std::optional<uint64_t> seq = parse_part(text.substr(dash + 1));
  return seq ? std::optional(StreamId{*ms, *seq}) : std::nullopt;
}

std::optional<uint64_t> parse_partial_stream_id(std::string_view text) {
  if (text.size() > kTextBytesMax || !text.ends_with("-*")) return std::nullopt;
  text.remove_suffix(2);
  return text.find('-') == std::string_view::npos ? parse_part(text) : std::nullopt;
}

}  // namespace kvorum::command
