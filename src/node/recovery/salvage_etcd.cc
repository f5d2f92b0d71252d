#include "node/recovery/salvage_etcd.h"

#include <algorithm>
#include <map>
#include <optional>
#include <variant>

#include "base/check.h"
#include "command/etcd/import_command.h"
#include "etcd/commands.h"
#include "state/collection/due_work.h"
#include "state/mvcc/reader.h"

namespace kvorum::server {
namespace {

namespace mvcc = command::mvcc;

std::string etcd_body_prefix() {
  std::string prefix;
  command::append_body_id(prefix, mvcc::kBody);
  return prefix;
}

void outdate_keys_of(const etcd::TxnRequest& txn, EtcdLosses& losses) {
  for (const std::vector<etcd::Op>* branch : {&txn.success, &txn.failure}) {
    for (const etcd::Op& op : *branch) {
      if (const auto* put = std::get_if<etcd::PutRequest>(&op.request)) {
        losses.outdated.emplace(put->key, "");
      } else if (const auto* removal = std::get_if<etcd::DeleteRequest>(&op.request)) {
        losses.outdated.emplace(removal->range.key, removal->range.end);
      } else if (const auto* nested = std::get_if<etcd::TxnRequest>(&op.request)) {
        outdate_keys_of(*nested, losses);
      }
    }
  }
}

// The holes in one table of the database, as ranges of that table's keys.
std::vector<storage::KeyRange> holes_in_table(const storage::DamagedStore& store,
                                              mvcc::Table table) {
  const std::string prefix = mvcc::row_of(table);
  std::vector<storage::KeyRange> ranges;
  for (const storage::KeyRange& hole : store.holes(storage::Table::kElements)) {
    if (!hole.has_key_with(prefix)) continue;
    storage::KeyRange& range = ranges.emplace_back();
    if (hole.first.starts_with(prefix)) range.first = hole.first.substr(prefix.size());
    if (hole.end && hole.end->starts_with(prefix)) range.end = hole.end->substr(prefix.size());
  }
  return ranges;
}

using LastChanges = std::map<std::string, mvcc::Record, std::less<>>;

// Each change names its key, so the rows of lost keys can be made again.
LastChanges last_changes_in(mvcc::Reader& reader, std::span<const storage::KeyRange> ranges) {
  LastChanges last;
  if (ranges.empty()) return last;
  reader.for_each_change({}, [&](const mvcc::Change& change) {
    if (any_contains(ranges, change.key)) last[std::string(change.key)] = change.record;
    return true;
  });
  return last;
}

}  // namespace

void EtcdLosses::leave_out(std::string_view command, std::string_view argument) {
  is_behind = true;
  leased_keys_outdated |= command == etcd::kRevoke;
  if (command == etcd::kPut) {
    if (const auto put = etcd::decode<etcd::PutRequest>(argument)) outdated.emplace(put->key, "");
  } else if (command == etcd::kDeleteRange) {
    const auto removal = etcd::decode<etcd::DeleteRequest>(argument);
    if (removal) outdated.emplace(removal->range.key, removal->range.end);
  } else if (command == etcd::kTxn) {
    if (const auto txn = etcd::decode<etcd::TxnRequest>(argument)) outdate_keys_of(*txn, *this);
  } else if (command == mvcc::kImportCommand) {
    outdate_all();
  }
}

void EtcdLosses::outdate_all() {
  is_behind = true;
  outdated.emplace(etcd::KeyRange::kNoEnd, etcd::KeyRange::kNoEnd);
}

bool lacks_etcd_rows(storage::View& view) {
  command::Keyspace keys(view, 0, 0);
  mvcc::Reader reader(keys);
  uint64_t whole = 0;
  bool lacks_value = false;
  reader.body().for_each(mvcc::kKeys, {}, [&](std::string_view, std::string_view row) {
    lacks_value = !reader.value(mvcc::Record::decode(row));
    ++whole;
    return !lacks_value;
  });
  return !reader.state().is_clearing() && (lacks_value || whole != reader.state().keys);
}

void guard_etcd_rows(storage::DamagedStore& store, std::span<const storage::KeyRange> holes) {
  store.losses().body = etcd_body_prefix();
  store.losses().body_holes.assign(holes.begin(), holes.end());
}

void drop_etcd_due_work(storage::Writer& writer) {
  storage::Transaction& transaction = writer.begin();
  std::vector<std::string> rows;
  for (const auto work : {command::DueWork::kExpireLease, command::DueWork::kCompact}) {
    command::for_each_due_row(transaction, work, std::nullopt, command::kNeverDue,
                              [&rows](std::string_view row) {
                                rows.emplace_back(row);
                                return true;
                              });
  }
  for (const std::string& row : rows) transaction.erase_element(row);
  CHECK(transaction.commit());
}

int64_t salvaged_etcd_revision(storage::View& view) {
  command::Keyspace keys(view, 0, 0);
  mvcc::Reader reader(keys);
  int64_t revision = reader.revision();  // 1 if the row of the state is lost
  reader.body().for_each_back(mvcc::kChanges, {}, [&](std::string_view, std::string_view row) {
    revision = std::max(revision, mvcc::Record::decode(row).revision());
    return false;
  });
  return revision;
}

EtcdGaps save_etcd_keys(const storage::DamagedStore& store, const EtcdLosses& losses,
                        storage::View& view, SaveEtcdKey save) {
  command::Keyspace keys(view, 0, 0);
  mvcc::Reader reader(keys);
  EtcdGaps gaps;
  std::vector<storage::KeyRange> holes = holes_in_table(store, mvcc::kKeys);
  LastChanges rebuilt = last_changes_in(reader, holes);
  if (!holes_in_table(store, mvcc::kChanges).empty()) gaps.unnamed = std::move(holes);
  if (losses.omits_rows || reader.state().is_importing()) gaps.unnamed.assign(1, {});

  bool goes_on = true;
  const auto pass_on = [&](std::string_view key, const mvcc::Record& record, bool is_doubtful) {
    const std::optional<std::string_view> value = reader.value(record);
    if (!value) return static_cast<void>(gaps.lost.emplace_back(key));
    if (is_doubtful || (record.lease != 0 && losses.leased_keys_outdated)) {
      gaps.outdated.emplace_back(key);
    }
    goes_on = save(key, record, *value);
  };
  // A lost change may have followed the last readable one.
  const auto pass_on_rebuilt = [&](std::optional<std::string_view> before) {
    while (goes_on && !rebuilt.empty() && (!before || rebuilt.begin()->first < *before)) {
      const auto last = rebuilt.extract(rebuilt.begin());
      if (!last.mapped().is_deletion()) pass_on(last.key(), last.mapped(), !gaps.unnamed.empty());
    }
  };
  reader.body().for_each(mvcc::kKeys, {}, [&](std::string_view stored, std::string_view row) {
    const std::string key(stored);
    const mvcc::Record record = mvcc::Record::decode(row);
    pass_on_rebuilt(key);
    rebuilt.erase(key);  // a change that was postponed has put it into the hole
    if (goes_on) pass_on(key, record, false);
    return goes_on;
  });
  pass_on_rebuilt(std::nullopt);
  return gaps;
}

}  // namespace kvorum::server
