#include "command/keys/own_rows.h"

#include <map>
#include <set>
#include <string>

#include "base/own_keys.h"
#include "command/settings/settings_ledger.h"
#include "state/database.h"
#include "state/meter.h"

namespace kvorum::command {
namespace {

// They wait in memory. If there are more, all are flushed, and their agents write them again.
constexpr uint64_t kKeptOwnBytesMax = 64 << 20;

using VisitOwnKey = FunctionRef<bool(std::string_view, const storage::Record&)>;

// False: `visit` has returned false.
bool visit_own_keys_below(Keyspace& keys, const std::string& prefix, VisitOwnKey visit) {
  bool goes_on = true;
  std::set<std::string, std::less<>> records;
  const auto visit_folder = [&](std::string_view folder, bool takes_states) {
    const auto take = [&](std::string_view name, const storage::Record& record) {
      const std::string_view path = name.substr(prefix.size());
      if (record.header.type != storage::ValueType::kString || keys.due(record.header)) return true;
      if (path.starts_with(kHealthFolder) != takes_states) return true;
      const auto has_record = [&](std::string_view at) {
        if (takes_states) return records.contains(at);
        return is_agents_record(record.value) && records.emplace(at).second;
      };
      return goes_on = !is_own_key(path, has_record) || visit(name, record);
    };
    if (goes_on) keys.keys().for_each(0, prefix + std::string(folder), take);
  };
  visit_folder(kNodesFolder, false);
  // Other served prefixes, such as that of DNS records, have no nodes and may be large.
  if (!records.empty()) visit_folder("", false);
  visit_folder(kHealthFolder, true);
  return goes_on;
}

}  // namespace

void for_each_own_key(Keyspace& keys, VisitOwnKey visit) {
  for (std::string prefix : SettingsLedger::read(keys.view()).registry_prefixes()) {
    if (!prefix.ends_with('*')) continue;  // see reserving_all()
    prefix.pop_back();
    if (!visit_own_keys_below(keys, prefix, visit)) return;
  }
}

// A flush may give the database another space, so the rows are taken out and put back.
void flush_except_own_keys(Keyspace& keys, FunctionRef<void()> flush) {
  Meter* const meter = keys.script().meter;
  if (!keys.feature_level().has_own_keys() || meter == nullptr) return flush();
  std::map<std::string, std::pair<storage::KeyHeader, std::string>> rows;
  uint64_t bytes = 0;
  for_each_own_key(keys, [&](std::string_view name, const storage::Record& record) {
    rows[qualify(0, name)] = {record.header, std::string(record.value)};
    bytes += name.size() + record.value.size() + kChangeOverhead;
    return bytes <= kKeptOwnBytesMax;
  });
  if (bytes > kKeptOwnBytesMax) rows.clear();
  meter->exempt([&] {
    for (const auto& [key, row] : rows) keys.keys().erase(key);
  });
  flush();
  meter->exempt([&] {
    for (const auto& [key, row] : rows) keys.keys().put(key, row.first, row.second);
  });
}

}  // namespace kvorum::command
