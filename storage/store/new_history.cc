#include "storage/store/new_history.h"

#include <algorithm>

#include "storage/store/store_format.h"
#include "storage/store/store_tables.h"
#include "storage/store/stored_level.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

namespace {

constexpr uint64_t kRevisionsPerMs = 1000;
// Faster than most clusters write, and slow enough to take 60 hours for one round.
constexpr uint64_t kSerialsPerMs = 10;
constexpr uint32_t kHalfOfSerials = uint32_t{1} << 31;
// 1 January 2025. A clock that shows an earlier time was never set.
constexpr UnixMillis kEarliestTime = 1'735'689'600'000;
// By how much the clock may be behind the time of the state.
constexpr UnixMillis kClockSlackMs = 60'000;

bool is_plausible(UnixMillis now, const AppliedState& state) {
  return now >= kEarliestTime && now <= kFirstRevisionMax / kRevisionsPerMs &&
         now + kClockSlackMs >= state.stamp && now * kRevisionsPerMs > state.revision;
}

uint32_t first_serial(const AppliedState& state, UnixMillis now) {
  const uint32_t old = static_cast<uint32_t>(state.revision) + state.serial_offset;
  const uint32_t step = (static_cast<uint32_t>(now * kSerialsPerMs) - old) % kHalfOfSerials;
  return old + std::max<uint32_t>(step, 1);
}

void put(WT_CURSOR* table, std::string_view name, std::string_view value) {
  set_key(table, name);
  set_value(table, value);
  wt_check(table->insert(table), "begin a new history");
}

Status change_state(WtSession& session, const std::string& folder,
                    const raft::Configuration& configuration, const HistoryStart& start,
                    std::span<const ElementRow> rows) {
  WtWalk meta(session, kMetaUri);
  std::optional<WtWalk> elements;
  if (!rows.empty()) elements.emplace(session, uri_of(Table::kElements));
  session.begin();
  set_key(meta.get(), kMetaApplied);
  AppliedState state;
  if (meta.get()->search(meta.get()) != 0 || !decode_applied(value_of(meta.get()), state)) {
    return fail("the store in {} is damaged: it does not say what was applied", folder);
  }
  state.revision = start.revision;
  // Rows at or before the floor are removed later.
  state.history.floor = state.history.last = {state.revision, 0};
  state.items_done = 0;
  ++state.configuration_changes;
  state.proposers.clear();
  char applied[kAppliedBytesMax];
  const size_t size = encode_applied(state, applied);
  put(meta.get(), kMetaApplied, {applied, size});
  const StoredConfiguration stored = to_stored(configuration, state.configuration_changes);
  put(meta.get(), kMetaConfiguration, stored.configuration);
  if (!stored.level.empty()) put(meta.get(), kMetaLevel, stored.level);
  char offset[sizeof(uint32_t)];
  put_u32_le(offset, start.serial_offset);
  put(meta.get(), kMetaSerialOffset, {offset, sizeof(offset)});
  if (elements) {
    for (const ElementRow& row : rows) put(elements->get(), row.key, row.value);
  }
  wt_check(session.get()->commit_transaction(session.get(), nullptr), "begin a new history");
  return ok();
}

}  // namespace

Result<HistoryStart> choose_history_start(const AppliedState& state, UnixMillis now,
                                          std::optional<uint64_t> used_max) {
  if (!used_max && !is_plausible(now, state)) {
    return fail(
        "new event ids and fencing tokens are taken from the clock, but it does not fit the data: "
        "it shows Unix time {}, and they are from {} at revision {}. Correct the clock, or give "
        "--revision-above with a number that no revision of this data has ever exceeded",
        now / 1000, state.stamp / 1000, state.revision);
  }
  const uint64_t by_clock = now <= kFirstRevisionMax / kRevisionsPerMs ? now * kRevisionsPerMs : 0;
  const uint64_t revision = std::max(by_clock, std::max(state.revision, used_max.value_or(0)) + 1);
  return HistoryStart{revision, first_serial(state, now) - static_cast<uint32_t>(revision)};
}

Result<AppliedState> begin_new_history(const StoreOptions& options,
                                       const raft::Configuration& configuration,
                                       const HistoryStart& start,
                                       std::span<const ElementRow> rows) {
  auto connection = open_engine(options, Presence::kMustExist);
  if (!connection) return tl::unexpected(connection.error());
  if (!rows.empty() && !(*connection)->has_elements()) create_elements_table(**connection);
  {
    WtSession session(**connection);
    Status changed = change_state(session, options.folder, configuration, start, rows);
    if (changed) changed = take_checkpoint(session, options.folder);
    if (!changed) return tl::unexpected(changed.error());
  }
  return read_checkpointed_state(**connection, options.folder);
}

}  // namespace kvorum::storage
