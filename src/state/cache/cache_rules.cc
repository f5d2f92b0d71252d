#include "state/cache/cache_rules.h"

#include <algorithm>

#include "base/check.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/history.h"

namespace kvorum::command {
namespace {

constexpr uint8_t kGivesPolicy = 1;
constexpr uint8_t kGivesMaxBytes = 2;
constexpr uint8_t kGivesDatabases = 4;

void write_limit(ByteWriter& writer, const CacheLimit& limit) {
  writer.u8(static_cast<uint8_t>(limit.policy));
  writer.varint(limit.max_bytes);
}

std::optional<CacheLimit> read_limit(ByteReader& reader) {
  const uint8_t policy = reader.u8();
  const uint64_t max_bytes = reader.varint();
  if (!reader.ok() || policy >= kEvictionPolicyNames.size()) return std::nullopt;
  return CacheLimit{static_cast<EvictionPolicy>(policy), max_bytes};
}

template <class Predicate>
bool has_limit_with(const CacheRules& rules, const Predicate& predicate) {
  return predicate(rules.shared_limit()) ||
         (rules.options.databases &&
          std::ranges::any_of(*rules.options.databases, predicate, &DatabaseLimit::limit));
}

}  // namespace

void CacheOptions::write(ByteWriter& writer) const {
  writer.u8(static_cast<uint8_t>((policy ? kGivesPolicy : 0) | (max_bytes ? kGivesMaxBytes : 0) |
                                 (databases ? kGivesDatabases : 0)));
  write_limit(writer, {policy.value_or(EvictionPolicy::kNone), max_bytes.value_or(0)});
  writer.varint(databases ? databases->size() : 0);
  if (!databases) return;
  for (const DatabaseLimit& each : *databases) {
    writer.varint(each.database);
    write_limit(writer, each.limit);
  }
}

std::optional<CacheOptions> CacheOptions::read(ByteReader& reader) {
  const uint8_t given = reader.u8();
  const std::optional<CacheLimit> shared = read_limit(reader);
  std::vector<DatabaseLimit> own;
  for (uint64_t left = reader.varint(); left > 0; --left) {
    const uint64_t database = reader.varint();
    const std::optional<CacheLimit> limit = read_limit(reader);
    if (!limit || database >= kDatabasesMax || (!own.empty() && database <= own.back().database)) {
      return std::nullopt;
    }
    own.push_back({static_cast<uint32_t>(database), *limit});
  }
  if (!shared || !reader.ok()) return std::nullopt;
  CacheOptions options;
  if ((given & kGivesPolicy) != 0) options.policy = shared->policy;
  if ((given & kGivesMaxBytes) != 0) options.max_bytes = shared->max_bytes;
  if ((given & kGivesDatabases) != 0) options.databases = std::move(own);
  return options;
}

void write_strings(ByteWriter& writer, const std::vector<std::string>& strings) {
  writer.varint(strings.size());
  for (const std::string& each : strings) writer.string(each);
}

std::vector<std::string> read_strings(ByteReader& reader) {
  std::vector<std::string> strings;
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    strings.emplace_back(reader.string());
  }
  return strings;
}

std::string CacheRules::row() {
  return std::string(kAfterBodies).append("E");
}

std::optional<CacheRules> CacheRules::read(storage::View& view) {
  if (!view.applied_state().configuration->level.has_caches()) return std::nullopt;
  const std::optional<std::string_view> stored = view.element(row());
  if (!stored) return std::nullopt;
  ByteReader reader(*stored);
  std::optional<CacheOptions> options = CacheOptions::read(reader);
  CHECK(options.has_value(), "the rules of the caches are damaged");
  return CacheRules{*std::move(options), reader.u8() != 0, read_event_id(reader),
                    read_strings(reader)};
}

std::string CacheRules::encode() const {
  std::string encoded;
  ByteWriter writer(encoded);
  options.write(writer);
  writer.u8(held_back ? 1 : 0);
  write_event_id(writer, changed_at);
  write_strings(writer, registry_prefixes);
  return encoded;
}

const CacheLimit* CacheRules::own_limit(uint32_t database) const {
  if (!options.databases) return nullptr;
  const auto found =
      std::ranges::lower_bound(*options.databases, database, {}, &DatabaseLimit::database);
  return found != options.databases->end() && found->database == database ? &found->limit : nullptr;
}

bool CacheRules::has_policy_without_limit() const {
  return has_limit_with(*this, [](CacheLimit each) {
    return each.policy != EvictionPolicy::kNone && each.max_bytes == 0;
  });
}

bool CacheRules::has_cache() const {
  return has_limit_with(*this, [](CacheLimit each) { return each.evicts(); });
}

}  // namespace kvorum::command
