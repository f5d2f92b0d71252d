#include "command/shared/cache_reports.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

void write_cache_start(ByteWriter& writer, const CacheStart& start) {
  start.options.write(writer);
  writer.u8(start.confirmed ? 1 : 0);
  write_strings(writer, start.registry_prefixes);
}

std::optional<CacheStart> read_cache_start(ByteReader& reader) {
  std::optional<CacheOptions> options = CacheOptions::read(reader);
  if (!options) return std::nullopt;
  return CacheStart{*std::move(options), reader.u8() != 0, read_strings(reader)};
}

// Calls `visit` with a pointer to each member of CacheOptions.
template <class Visit>
void for_each_cache_option(const Visit& visit) {
  visit(&CacheOptions::policy);
  visit(&CacheOptions::max_bytes);
  visit(&CacheOptions::databases);
}

}  // namespace

std::string CacheReport::encode() const {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.varint(node);
  writer.u8(joins ? 1 : 0);
  write_cache_start(writer, start);
  wanted.write(writer);
  return bytes;
}

std::optional<CacheReport> CacheReport::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const uint64_t node = reader.varint();
  const bool joins = reader.u8() != 0;
  std::optional<CacheStart> start = read_cache_start(reader);
  std::optional<CacheOptions> wanted = CacheOptions::read(reader);
  if (!start || !wanted || !reader.ok() || !reader.done()) return std::nullopt;
  return CacheReport{node, joins, *std::move(start), *std::move(wanted)};
}

std::string ReportedCaches::row() {
  return std::string(kAfterBodies).append("Es");
}

ReportedCaches ReportedCaches::read(storage::View& view) {
  ReportedCaches reported;
  std::optional<CacheRules> rules = CacheRules::read(view);
  if (!rules) return reported;
  reported.exists_ = true;
  reported.rules_ = *std::move(rules);
  for (ByteReader reader(view.element(row()).value_or("")); reader.ok() && !reader.done();) {
    const uint64_t node = reader.varint();
    reported.starts_[node] = read_cache_start(reader).value_or(CacheStart());
  }
  return reported;
}

std::string ReportedCaches::encode_starts() const {
  std::string bytes;
  ByteWriter writer(bytes);
  for (const auto& [node, start] : starts_) {
    writer.varint(node);
    write_cache_start(writer, start);
  }
  return bytes;
}

bool ReportedCaches::awaits(const CacheReport& report) const {
  if (!exists_) return report.start.options.policy || report.start.options.databases;
  const auto known = starts_.find(report.node);
  return known == starts_.end() || known->second != report.start;
}

void ReportedCaches::hear(const CacheReport& report, const raft::Configuration& cluster) {
  exists_ = true;
  std::erase_if(starts_, [&cluster](const auto& start) {
    return std::ranges::count(cluster.members, raft::NodeId(start.first), &raft::Member::id) == 0;
  });
  note_start(report);
  CacheOptions& options = rules_.options;
  for_each_cache_option([&](auto option) {
    if (report.wanted.*option) options.*option = report.wanted.*option;
  });
  rules_.held_back &= rules_.shared_limit().policy == EvictionPolicy::kNone;
  // One start with other options must not expose the registry, so only CONFIG SET drops a prefix.
  std::set<std::string> prefixes;
  if (report.wanted == CacheOptions()) {
    prefixes.insert(rules_.registry_prefixes.begin(), rules_.registry_prefixes.end());
  }
  for (const auto& [node, start] : starts_) {
    prefixes.insert(start.registry_prefixes.begin(), start.registry_prefixes.end());
  }
  rules_.registry_prefixes.assign(prefixes.begin(), prefixes.end());
}

void ReportedCaches::note_start(const CacheReport& report) {
  CacheOptions& options = rules_.options;
  const CacheStart& start = report.start;
  const std::optional<EvictionPolicy> policy_before = options.policy;
  if (const auto known = starts_.find(report.node); known != starts_.end()) {
    const CacheStart& before = known->second;
    for_each_cache_option([&](auto option) {
      if (start.options.*option != before.options.*option) options.*option = start.options.*option;
    });
    if (start.confirmed && !before.confirmed) options.policy = start.options.policy;
  } else if (!report.joins) {
    for_each_cache_option([&](auto option) {
      if (!(options.*option)) options.*option = start.options.*option;
    });
  }
  if (rules_.held_back && !start.confirmed) options.policy = policy_before;
  starts_[report.node] = start;
}

}  // namespace kvorum::command
