#include "etcd/commands.h"

#include <utility>

#include "base/bytes.h"

namespace kvorum::etcd {

namespace {

template <class... Numbers>
void append_varints(std::string& out, Numbers... numbers) {
  (ByteWriter(out).varint(static_cast<uint64_t>(numbers)), ...);
}

template <class... Numbers>
std::string varints(Numbers... numbers) {
  std::string out;
  append_varints(out, numbers...);
  return out;
}

template <class... Numbers>
void read_varints(ByteReader& reader, Numbers&... numbers) {
  ((numbers = static_cast<Numbers>(reader.varint())), ...);
}

template <class Value>
std::optional<Value> if_read(const ByteReader& reader, Value value) {
  return reader.ok() ? std::optional(std::move(value)) : std::nullopt;
}

void append_ranges(std::string& out, const std::vector<KeyRange>& ranges) {
  for (const KeyRange& range : ranges) {
    ByteWriter(out).string(range.key);
    ByteWriter(out).string(range.end);
  }
}

void read_ranges(ByteReader& reader, std::vector<KeyRange>& ranges) {
  while (!reader.rest().empty()) ranges.push_back({reader.string(), reader.string()});
}

}  // namespace

std::string Response::encode_front() const {
  std::string out = varints(revision);
  body.encode_runs(out);
  return out;
}

std::optional<Response> Response::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const auto revision = static_cast<int64_t>(reader.varint());
  std::optional<Body> body = Body::decode(reader.rest());
  return body ? std::optional(Response{revision, *std::move(body)}) : std::nullopt;
}

std::string Announcement::encode() const {
  std::string out = varints(node);
  for (const std::string& url : urls) ByteWriter(out).string(url);
  return out;
}

std::optional<Announcement> Announcement::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  Announcement announcement{reader.varint()};
  while (!reader.rest().empty()) announcement.urls.emplace_back(reader.string());
  return if_read(reader, std::move(announcement));
}

std::string Summary::encode() const {
  return varints(revision, floor, removed_to, aged, bytes, keys, leases);
}

std::optional<Summary> Summary::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  Summary s;
  read_varints(reader, s.revision, s.floor, s.removed_to, s.aged, s.bytes, s.keys, s.leases);
  return if_read(reader, s);
}

std::string WatchedRanges::encode() const {
  std::string out;
  append_ranges(out, ranges);
  return out;
}

std::optional<WatchedRanges> WatchedRanges::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  WatchedRanges watched;
  read_ranges(reader, watched.ranges);
  return if_read(reader, std::move(watched));
}

std::string SliceQuery::encode() const {
  return varints(tag, form, revision_before).append(ids);
}

std::optional<SliceQuery> SliceQuery::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  SliceQuery query;
  read_varints(reader, query.tag, query.form, query.revision_before);
  query.ids = reader.rest();
  return if_read(reader, query);
}

std::string Slice::encode() const {
  return varints(id_bytes, last_revision).append(fields);
}

std::optional<Slice> Slice::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  Slice slice;
  read_varints(reader, slice.id_bytes, slice.last_revision);
  slice.fields = reader.rest();
  return if_read(reader, slice);
}

std::string ChangesQuery::encode() const {
  std::string out = varints(from.revision, from.change, through, with_previous);
  append_ranges(out, ranges);
  return out;
}

std::optional<ChangesQuery> ChangesQuery::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  ChangesQuery query;
  read_varints(reader, query.from.revision, query.from.change, query.through, query.with_previous);
  read_ranges(reader, query.ranges);
  return if_read(reader, std::move(query));
}

void Changes::Change::append_to(std::string& out) const {
  append_varints(out, id.revision, id.change, is_delete, event_bytes, previous_bytes);
  ByteWriter(out).string(key);
  ByteWriter(out).string(content);
}

std::string Changes::encode_front() const {
  return varints(revision, compacted, next.revision, next.change);
}

std::optional<Changes> Changes::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  Changes all;
  read_varints(reader, all.revision, all.compacted, all.next.revision, all.next.change);
  while (!reader.rest().empty()) {
    Change& c = all.changes.emplace_back();
    read_varints(reader, c.id.revision, c.id.change, c.is_delete, c.event_bytes, c.previous_bytes);
    c.key = reader.string();
    c.content = reader.string();
  }
  return if_read(reader, std::move(all));
}

}  // namespace kvorum::etcd
