#include "node/recovery/salvage.h"

#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/damage.h"
#include "node/recovery/salvage_replay.h"
#include "replica/entry_execution.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"
#include "state/collection/stored.h"
#include "state/databases.h"
#include "state/string_value.h"
#include "storage/salvage/guarded_store.h"
#include "storage/store/store_scrub.h"

namespace kvorum::server {
namespace {

class UnstoredLog final : public storage::Wal {
 public:
  Result<storage::AppendOutcome> write(std::span<const storage::WalBatch>) override {
    return storage::AppendOutcome::kWritten;
  }
  bool begin_sync() override { return false; }
  Result<storage::AppendOutcome> sync() override { return storage::AppendOutcome::kWritten; }
  Status compact(raft::Index) override { return ok(); }
  Status reset(raft::EntryId, const raft::HardState&) override { return ok(); }
  uint64_t bytes() const override { return 0; }
  size_t segments() const override { return 0; }
};

// What the keys of its element rows begin with; empty if it has none.
std::string body_prefix_of(const storage::Record& record) {
  std::string prefix;
  if (record.header.type == storage::kChunkedString) {
    prefix = command::StringHead::decode(record.value).prefix();
  } else if (record.header.type != storage::ValueType::kString) {
    if (const auto large = command::read_large(record.value)) {
      command::append_body_id(prefix, large->body);
    }
  }
  return prefix;
}

bool lacks_elements(command::Keyspace& keys, storage::ValueType type, const std::string& stored) {
  using enum storage::ValueType;
  uint64_t found = 0;
  const auto count = [&found](auto&&...) { return ++found > 0; };
  if (type == kList) {
    command::List list(keys, stored);
    list.for_each(0, count);
    return found != list.count();
  }
  if (type == kZset) {
    command::SortedSet set(keys, stored);
    set.for_each({}, count);
    if (std::exchange(found, 0) != set.count()) return true;
  }
  if (type != kZset && type != kSet && type != kHash) return false;
  command::Elements elements(keys, stored);
  elements.for_each(count);
  return found != elements.count();
}

// A part of a value is no value. Commands also rely on all its rows being there.
void lose_keys_with_lost_rows(storage::DamagedStore& store, bool counts_elements) {
  const std::vector<storage::KeyRange>& holes = store.holes(storage::Table::kElements);
  if (holes.empty() && !counts_elements) return;
  const std::unique_ptr<storage::Reader> reader = store.rows().new_long_reader();
  const std::unique_ptr<storage::Writer> writer = store.rows().new_writer();
  storage::View& view = reader->begin();
  command::Keyspace keys(view, 0, 0);
  storage::Transaction& transaction = writer->begin();
  view.for_each({}, [&](std::string_view key, const storage::Record& record) {
    const std::string prefix = body_prefix_of(record);
    if (prefix.empty()) return true;
    storage::KeyHeader header = record.header;
    const bool lost = counts_elements ? lacks_elements(keys, header.type, std::string(record.value))
                                      : any_has_key_with(holes, prefix);
    if (!lost) return true;
    header.type = storage::ValueType::kString;
    transaction.put(key, header, {});
    store.losses().keys[std::string(key)].unreadable = true;
    return true;
  });
  CHECK(transaction.commit());
  reader->end();
}

bool omits_etcd_rows(storage::DamagedStore& store) {
  const std::unique_ptr<storage::Reader> reader = store.rows().new_long_reader();
  const bool lacks = lacks_etcd_rows(reader->begin());
  reader->end();
  return lacks;
}

}  // namespace

Result<Salvaged> salvage_folder(const DataFolder& folder, const command::CommandTable& table) {
  Result<InspectedState> found = inspect_stored_state(folder, storage::Inspection::kOnlyState);
  if (!found) return tl::unexpected(found.error());
  if (Status known = replica::check_executable(table, found->log.entries); !known) {
    return tl::unexpected(known.error());
  }
  auto store = storage::DamagedStore::open(folder.store_path());
  if (!store) return tl::unexpected(store.error());
  Salvaged salvaged{std::move(*store), found->log.hard_state};
  storage::DamagedStore& damaged = *salvaged.store;
  salvaged.lost_databases =
      any_contains(damaged.holes(storage::Table::kElements), command::Databases::row());
  damaged.losses().all_outdated = salvaged.lost_databases;
  salvaged.damaged = damaged.found_damage();
  if (!salvaged.damaged) {
    // The engine also reads its lists of blocks, which tell of a page that a tree omits.
    const storage::ScrubResult scrub = storage::scrub_folder(damaged.folder(), {});
    salvaged.damaged = scrub.verdict == storage::ScrubResult::Verdict::kDamaged;
    const auto is_in = [&](std::string_view file) {
      return salvaged.damaged && scrub.reason.find(file) != std::string::npos;
    };
    salvaged.may_omit_elements = is_in("elements.wt");
    // No key was found to be lost, so it may be any.
    damaged.losses().all_outdated |= is_in("keys.wt");
  }
  // Damage in one table does not rule out that another omits a page.
  const std::vector<storage::KeyRange>& holes = damaged.holes(storage::Table::kElements);
  const bool counts_elements = salvaged.damaged && holes.empty();
  lose_keys_with_lost_rows(damaged, counts_elements);
  salvaged.etcd.omits_rows =
      salvaged.may_omit_elements || (counts_elements && omits_etcd_rows(damaged));
  guard_etcd_rows(damaged, holes);
  const bool lost_keys = !damaged.losses().empty();
  salvaged.writes_left_out = replay_on_damage(table, found->log.entries, damaged, salvaged.etcd);
  if (salvaged.etcd.is_behind || salvaged.etcd.omits_rows) {
    guard_etcd_rows(damaged, std::vector<storage::KeyRange>(1));
  }
  // A revision that the log lacks must never be shown.
  drop_etcd_due_work(*damaged.rows().new_writer());
  // Its new events would show stand-ins as replaced values, and lack what was left out.
  if (lost_keys) damaged.forget_history();
  return salvaged;
}

Result<StoredState> as_stored_state(Salvaged salvaged) {
  if (salvaged.may_omit_elements || lost_shared_rows(*salvaged.store)) {
    return fail(
        "the store in {} is damaged where it keeps its users, so the node can't check permissions "
        "for its keys. 'kvorum salvage' saves them. {}",
        salvaged.store->folder(), kDamageAdvice);
  }
  StoredState state;
  state.store = storage::serve_damaged_store(std::move(salvaged.store));
  state.wal = std::make_unique<UnstoredLog>();
  state.recovery.hard_state = salvaged.hard_state;
  return state;
}

}  // namespace kvorum::server
