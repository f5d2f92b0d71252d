#include "cli/import/redis/contents.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvorum::import::redis {

namespace {

// The registers of a HyperLogLog. Equal ones can have different encodings and cached counts.
std::optional<std::string> registers_of(const rdb::Value& value) {
  constexpr size_t kHeaderBytes = 16;
  constexpr size_t kRegisters = 16384;
  const auto* text = std::get_if<rdb::String>(&value);
  if (text == nullptr || text->size() <= kHeaderBytes || !text->starts_with("HYLL")) return {};
  const size_t size = text->size() - kHeaderBytes;
  const auto at = [&](size_t i) -> size_t {
    return i < size ? static_cast<uint8_t>((*text)[kHeaderBytes + i]) : 0;
  };
  std::string registers;
  const bool dense = (*text)[4] == 0;
  for (size_t bit = 0; dense && bit < 8 * size; bit += 6) {
    registers += static_cast<char>((at(bit / 8) | at(bit / 8 + 1) << 8) >> bit % 8 & 63);
  }
  for (size_t i = 0; !dense && i < size && registers.size() <= kRegisters; ++i) {
    const size_t code = at(i);
    if (code >= 0x80) {
      registers.append((code & 3) + 1, static_cast<char>((code >> 2 & 31) + 1));
    } else {
      registers.append((code < 0x40 ? code : (code & 63) << 8 | at(++i)) + 1, '\0');
    }
  }
  if (registers.size() != kRegisters) return {};
  return registers;
}

// Removes the statistics that Redis does not send to its replicas reliably.
void normalize_group(rdb::Group& group) {
  group.entries_read.reset();
  std::erase_if(group.consumers, [](const rdb::Consumer& each) { return each.pending.empty(); });
  std::ranges::sort(group.consumers, {}, &rdb::Consumer::name);
  for (rdb::Consumer& consumer : group.consumers) {
    consumer.seen_ms = consumer.active_ms = 0;
    for (rdb::Pending& pending : consumer.pending) pending = {.id = pending.id};
  }
}

void normalize(Contents& contents, uint64_t now) {
  const auto expired = [now](const auto& each) {
    return each.deadline != 0 && each.deadline <= now;
  };
  if (expired(contents)) contents.value.reset();
  if (!contents.value) return;
  if (auto* set = std::get_if<rdb::Set>(&*contents.value)) {
    std::ranges::sort(set->members);
  } else if (auto* stream = std::get_if<rdb::Stream>(&*contents.value)) {
    // Redis 6 does not have these two.
    stream->entries_added = 0;
    stream->max_deleted_id = {};
    std::ranges::sort(stream->groups, {}, &rdb::Group::name);
    std::ranges::for_each(stream->groups, normalize_group);
  } else if (auto* hash = std::get_if<rdb::Hash>(&*contents.value)) {
    std::erase_if(hash->fields, expired);
    std::ranges::sort(hash->fields, {}, &rdb::Field::name);
    if (hash->fields.empty()) contents.value.reset();
  }
}

}  // namespace

std::string key_label(uint64_t db, std::string_view key) {
  return fmt::format("{} (database {})", key, db);
}

std::string difference(Contents source, Contents target, uint64_t now, uint64_t tolerance_ms) {
  if (!source.problem.empty()) return "unreadable in the source: " + source.problem;
  if (!target.problem.empty()) return "unreadable in kvorum: " + target.problem;
  normalize(source, now);
  normalize(target, now);
  if (!source.value) return target.value ? "only in kvorum" : "";
  if (!target.value) return "missing in kvorum";
  if (source.value != target.value) {
    const auto registers = registers_of(*source.value);
    if (!registers || registers != registers_of(*target.value)) return "different values";
  }
  const auto [earlier, later] = std::minmax(source.deadline, target.deadline);
  return later - earlier > tolerance_ms ? "different deadlines" : "";
}

}  // namespace kvorum::import::redis
