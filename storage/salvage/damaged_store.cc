#include "storage/salvage/damaged_store.h"

#include <charconv>

#include "storage/salvage/table_file_backing.h"
#include "storage/store/frozen_files.h"
#include "storage/store/postponed_changes.h"
#include "storage/store/store_format.h"
#include "storage/store/store_swap.h"
#include "storage/store/store_tables.h"

namespace kvorum::storage {
namespace {

// For rows that were read. Changes stay, whatever they take.
constexpr uint64_t kDamagedSetBytes = 256 << 20;
constexpr UnixMillis kEveryDeadline = ~UnixMillis{0};

std::string file_of(Table table) {
  const std::string_view uri = uri_of(table);
  return fmt::format("{}.wt", uri.substr(uri.find(':') + 1));
}

// What the engine has recorded about a file; empty if it does not know the file.
std::string description_of(WtSession& session, const std::string& file) {
  WtWalk metadata(session, "metadata:");
  const std::string uri = "file:" + file;
  const char* description = "";
  metadata.get()->set_key(metadata.get(), uri.c_str());
  if (const int code = metadata.get()->search(metadata.get()); code != WT_NOTFOUND) {
    wt_check(code, "list the checkpoints");
    wt_check(metadata.get()->get_value(metadata.get(), &description), "list the checkpoints");
  }
  return description;
}

// Our tables have one of these two.
uint64_t unit_bytes_in(std::string_view description) {
  return description.find("allocation_size=512,") != std::string_view::npos ? 512 : 4096;
}

// A description lists them as `WiredTigerCheckpoint.7=(addr="0181…",…)`.
std::string newest_checkpoint(std::string_view description) {
  constexpr std::string_view kName = "WiredTigerCheckpoint.";
  constexpr std::string_view kAddress = "addr=\"";
  std::string_view rest = description;
  uint64_t newest = 0;
  std::string address;
  for (size_t at = rest.find(kName); at != std::string_view::npos; at = rest.find(kName)) {
    rest.remove_prefix(at + kName.size());
    uint64_t number = 0;
    std::from_chars(rest.begin(), rest.end(), number);
    at = rest.find(kAddress);
    if (number < newest || at == std::string_view::npos) continue;
    newest = number;
    address.clear();
    for (at += kAddress.size(); at + 1 < rest.size() && rest[at] != '"'; at += 2) {
      uint8_t byte = 0;
      std::from_chars(&rest[at], &rest[at] + 2, byte, 16);
      address.push_back(static_cast<char>(byte));
    }
  }
  return address;
}

void put_index_rows(const WorkingSet::MakeChange& make, std::string_view key,
                    const KeyHeader& header, std::span<const KeyRange> created,
                    std::span<const KeyRange> deadlines) {
  std::string row;
  make_created_key(header.created, key, row);
  if (any_contains(created, row)) make({RowChange::Kind::kPut, Table::kCreated, row});
  make_deadline_key(header.deadline, key, row);
  if (header.deadline != 0 && any_contains(deadlines, row)) {
    make({RowChange::Kind::kPut, Table::kDeadlines, row});
  }
}

// Where a table lacks rows. If all its pages are intact, that may be anywhere.
std::vector<KeyRange> missing_in(const std::vector<KeyRange>& holes, bool lacks_rows) {
  return holes.empty() && lacks_rows ? std::vector<KeyRange>(1) : holes;
}

}  // namespace

Result<std::unique_ptr<DamagedStore>> DamagedStore::open(const std::string& store_folder) {
  std::unique_ptr<DamagedStore> store(new DamagedStore);
  const std::string& folder = store->folder_ = folder_before_settling(store_folder);
  if (auto found = examine_store_folder(folder); !found) return tl::unexpected(found.error());
  FrozenFiles files;
  if (Status frozen = files.add_folder(folder); !frozen) return tl::unexpected(frozen.error());
  const auto connection = files.connect({folder, kLookCacheBytes}, Presence::kOnlyMeta);
  if (!connection) return tl::unexpected(connection.error());
  const Result<AppliedState> state = read_checkpointed_state(**connection, folder);
  if (!state) return tl::unexpected(state.error());
  WtSession session(**connection);
  for (size_t number = 0; number < kTableCount; ++number) {
    const auto table = static_cast<Table>(number);
    const std::string description = description_of(session, file_of(table));
    store->tables_[number] = std::make_unique<const TableFile>(
        fmt::format("{}/{}", folder, file_of(table)), newest_checkpoint(description),
        unit_bytes_in(description), table == Table::kKeys);
    store->found_damage_ |= !store->holes(table).empty();
  }
  const auto new_reader = [&tables = store->tables_] { return new_table_file_reader(tables); };
  store->set_ = std::make_unique<WorkingSet>(
      WorkingSetOptions{.bytes_max = kDamagedSetBytes, .new_backing_reader = new_reader}, *state);
  load_postponed_changes(**connection, *store->set_);
  store->repair();
  return store;
}

void DamagedStore::repair() {
  const std::unique_ptr<Reader> reader = set_->new_long_reader();
  View& view = reader->begin();
  const AppliedState stored = view.applied_state();
  RowCounts counts;
  set_->redo(stored, [&](const WorkingSet::MakeChange& make) {
    counts = mend_indexes(view, make);
    return true;
  });
  const uint64_t missing = stored.key_count - std::min(stored.key_count, counts.keys);
  const std::vector<KeyRange> ranges = missing_in(holes(Table::kKeys), missing > 0);
  const Headers lost = missing > 0 ? find_lost_keys(view, ranges) : Headers();
  const bool keeps_history = has_whole_history(view);
  reader->end();

  AppliedState state = stored;
  state.key_count = counts.keys + lost.size();
  state.expiring_count = counts.expiring;
  for (const auto& [key, header] : lost) state.expiring_count += header.deadline != 0 ? 1 : 0;
  set_->redo(state, [&](const WorkingSet::MakeChange& make) {
    const std::vector<KeyRange> everywhere(1);
    for (const auto& [key, header] : lost) {
      std::array<char, kHeaderBytesMax> row{};
      make({RowChange::Kind::kPut,
            Table::kKeys,
            key,
            {row.data(), encode_header(header, row.data())}});
      put_index_rows(make, key, header, everywhere, everywhere);
      losses_.keys[key].unreadable = true;
    }
    return true;
  });
  losses_.unnamed_count = missing - std::min<uint64_t>(missing, lost.size());
  if (losses_.unnamed_count > 0) losses_.unnamed = ranges;
  lost_deadlines_ = state.expiring_count < stored.expiring_count;
  found_damage_ |= missing > 0 || !keeps_history;
  if (!keeps_history) forget_history();
}

DamagedStore::RowCounts DamagedStore::mend_indexes(View& view, const WorkingSet::MakeChange& make) {
  RowCounts indexed;
  view.for_each_created_before({}, [&](EventId, std::string_view) { return ++indexed.keys > 0; });
  view.for_each_due(kEveryDeadline,
                    [&](UnixMillis, std::string_view) { return ++indexed.expiring > 0; });
  const AppliedState& state = view.applied_state();
  const auto created = missing_in(holes(Table::kCreated), indexed.keys < state.key_count);
  const auto deadlines =
      missing_in(holes(Table::kDeadlines), indexed.expiring < state.expiring_count);
  found_damage_ |= !created.empty() || !deadlines.empty();
  RowCounts readable;
  view.for_each({}, [&](std::string_view key, const Record& record) {
    ++readable.keys;
    readable.expiring += record.header.deadline != 0 ? 1 : 0;
    put_index_rows(make, key, record.header, created, deadlines);
    return true;
  });
  return readable;
}

DamagedStore::Headers DamagedStore::find_lost_keys(View& view, std::span<const KeyRange> ranges) {
  Headers lost;
  const auto is_lost = [&](std::string_view key) {
    return any_contains(ranges, key) && !view.header(key);
  };
  view.for_each_created_before({}, [&](EventId created, std::string_view key) {
    if (is_lost(key)) lost[std::string(key)] = {.modified = created, .created = created};
    return true;
  });
  view.for_each_due(kEveryDeadline, [&](UnixMillis deadline, std::string_view key) {
    if (is_lost(key)) lost[std::string(key)].deadline = deadline;
    return true;
  });
  return lost;
}

bool DamagedStore::has_whole_history(View& view) const {
  if (!holes(Table::kHistory).empty()) return false;
  uint64_t bytes = 0;
  view.for_each_history({}, [&bytes](EventId, std::string_view row) {
    bytes += kHistoryKeyBytes + row.size();
    return true;
  });
  return bytes == view.applied_state().history.bytes;
}

// Walks begin at the oldest row that the state names, so the earlier ones can stay.
void DamagedStore::forget_history() {
  AppliedState state = set_->applied_state();
  const HistoryState& old = state.history;
  state.history = {old.max_bytes, old.max_age_ms, old.last, old.last};
  set_->redo(state, [](const WorkingSet::MakeChange&) { return true; });
}

}  // namespace kvorum::storage
