#include "cli/import/redis/pieces.h"

#include <algorithm>
#include <utility>

#include "rdb/codec.h"

namespace kvorum::import::redis {

namespace {

constexpr size_t kPieceBytesMax = size_t{256} << 10;
// About what an element costs the store besides its bytes.
constexpr size_t kElementCostBytes = 64;

std::string id_text(rdb::StreamId id) {
  return fmt::format("{}-{}", id.ms, id.seq);
}

class Pieces {
 public:
  Pieces(Writer& writer, uint64_t db, const std::string& key)
      : writer_(writer), db_(db), key_(key) {}

  void operator()(const rdb::String& string) { send({"SET", key_, string}); }

  void operator()(const rdb::List& list) {
    for (const std::string& each : list.elements) append("RPUSH", {each});
    end_piece();
  }

  void operator()(const rdb::Set& set) {
    for (const std::string& member : set.members) append("SADD", {member});
    end_piece();
  }

  void operator()(const rdb::SortedSet& set) {
    for (const auto& [score, member] : set.members) append("ZADD", {fmt::to_string(score), member});
    end_piece();
  }

  void operator()(const rdb::Hash& hash) {
    for (const rdb::Field& field : hash.fields) append("HSET", {field.name, field.value});
    end_piece();
    for (const rdb::Field& field : hash.fields) {
      if (field.deadline == 0) continue;
      send({"HPEXPIREAT", key_, std::to_string(field.deadline), "FIELDS", "1", field.name});
    }
  }

  void operator()(const rdb::Stream& stream) {
    // Only RESTORE can create a pending entry that the stream no longer has.
    rdb::Stream skeleton;
    skeleton.groups = stream.groups;
    Requests claims;
    for (rdb::Group& group : skeleton.groups) take_claims(stream, group, claims);
    send({"RESTORE", key_, "0", rdb::encode(skeleton)});
    for (const rdb::StreamEntry& entry : stream.entries) {
      Request request{"XADD", key_, id_text(entry.id)};
      for (const auto& [name, value] : entry.fields) request.insert(request.end(), {name, value});
      send(std::move(request));
    }
    send({"XSETID", key_, id_text(stream.last_id), "ENTRIESADDED",
          std::to_string(stream.entries_added), "MAXDELETEDID", id_text(stream.max_deleted_id)});
    for (Request& claim : claims) send(std::move(claim));
  }

 private:
  // Moves the pending entries that XCLAIM can create from the group to `claims`.
  void take_claims(const rdb::Stream& stream, rdb::Group& group, Requests& claims) const {
    for (rdb::Consumer& consumer : group.consumers) {
      for (const rdb::Pending& pending : std::exchange(consumer.pending, {})) {
        const bool released = consumer.name.empty() && pending.delivered_ms == 0;
        if (released ||
            !std::ranges::binary_search(stream.entries, pending.id, {}, &rdb::StreamEntry::id)) {
          consumer.pending.push_back(pending);
          continue;
        }
        claims.push_back({"XCLAIM", key_, group.name, consumer.name, "0", id_text(pending.id),
                          "TIME", std::to_string(pending.delivered_ms), "RETRYCOUNT",
                          std::to_string(pending.deliveries), "FORCE", "JUSTID"});
      }
    }
  }

  void append(const char* command, std::initializer_list<std::string_view> words) {
    if (piece_.empty()) piece_ = {command, key_};
    for (const std::string_view word : words) {
      piece_.emplace_back(word);
      bytes_ += kElementCostBytes + word.size();
    }
    if (bytes_ >= kPieceBytesMax) end_piece();
  }

  void end_piece() {
    if (!piece_.empty()) writer_.add(db_, std::exchange(piece_, {}), std::exchange(bytes_, 0));
  }

  void send(Request request) { writer_.add(db_, std::move(request)); }

  Writer& writer_;
  uint64_t db_;
  const std::string& key_;
  Request piece_;
  size_t bytes_ = 0;
};

}  // namespace

void write_key(Writer& writer, uint64_t db, const std::string& key, const Contents& contents) {
  if (writer.is_state_key(db, key)) return writer.refuse(key, "the import uses this name");
  if (!contents.problem.empty()) return writer.refuse(key_label(db, key), contents.problem);
  if (!contents.value) return writer.add(db, {"DEL", key});
  const rdb::Value& value = *contents.value;
  const std::string deadline = std::to_string(contents.deadline);
  size_t bytes = 0;
  rdb::for_each_string(value,
                       [&](std::string_view each) { bytes += kElementCostBytes + each.size(); });
  // A collection can be empty if it was deleted while it was read.
  if (bytes > 0 && bytes <= kPieceBytesMax) {
    return writer.add(db, {"RESTORE", key, deadline, rdb::encode(value), "REPLACE", "ABSTTL"},
                      bytes);
  }
  writer.add(db, {"DEL", key});
  std::visit(Pieces(writer, db, key), value);
  if (contents.deadline != 0) writer.add(db, {"PEXPIREAT", key, deadline});
}

}  // namespace kvorum::import::redis
