#include "storage/store/store_verify.h"

#include <functional>
#include <string_view>

#include "base/damage.h"
#include "base/function_ref.h"
#include "storage/store/postponed_changes.h"
#include "storage/store/record_compression.h"
#include "storage/store/store_format.h"
#include "storage/store/store_tables.h"

#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
#include <sanitizer/lsan_interface.h>
#endif

namespace kvorum::storage {
namespace {

// The rows of an index, in any order.
struct IndexSum {
  uint64_t rows = 0;
  uint64_t hashes = 0;

  void add(std::string_view row) {
    ++rows;
    hashes += std::hash<std::string_view>()(row);
  }
  bool operator==(const IndexSum&) const = default;
};

// Returns the engine's code.
int walk_table(WtSession& session, const char* uri, const FunctionRef<void(WT_CURSOR*)>& visit) {
  WT_CURSOR* cursor = nullptr;  // lives as long as the session
  int code = session.get()->open_cursor(session.get(), uri, nullptr, "read_once=true", &cursor);
  if (code != 0) return code;
  while ((code = cursor->next(cursor)) == 0) visit(cursor);
  return code == WT_NOTFOUND ? 0 : code;
}

Status compare_indexes(WtConnection& connection, const AppliedState& state,
                       const std::string& folder) {
  WtSession session(connection);
  IndexSum created;
  IndexSum deadlines;
  std::string expanded;
  std::string row;
  int code = walk_table(session, kKeysUri, [&](WT_CURSOR* cursor) {
    Record record;
    if (!decode_record(expand_record(value_of(cursor), expanded), record)) return;
    const std::string_view key = unescape_key(key_of(cursor));
    make_created_key(record.header.created, key, row);
    created.add(row);
    if (record.header.deadline == 0) return;
    make_deadline_key(record.header.deadline, key, row);
    deadlines.add(row);
  });
  const auto sum_of = [&](const char* uri) {
    IndexSum sum;
    if (code == 0) code = walk_table(session, uri, [&sum](WT_CURSOR* at) { sum.add(key_of(at)); });
    return sum;
  };
  const bool match = created.rows == state.key_count && deadlines.rows == state.expiring_count &&
                     sum_of(kCreatedUri) == created && sum_of(kDeadlinesUri) == deadlines;
  if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  if (match) return ok();
  return fail("the store in {} is damaged: its indexes do not match its keys. {}", folder,
              kDamageAdvice);
}

Status measure_history(WtConnection& connection, const AppliedState& state,
                       const std::string& folder) {
  WtSession session(connection);
  uint64_t bytes = 0;
  const int code = walk_table(session, kHistoryUri, [&bytes](WT_CURSOR* cursor) {
    bytes += kHistoryKeyBytes + value_of(cursor).size();
  });
  if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  if (bytes == state.history.bytes) return ok();
  return fail("the store in {} is damaged: its history has {} bytes instead of {}. {}", folder,
              bytes, state.history.bytes, kDamageAdvice);
}

// With `strict`, every block that the checkpoint has allocated must be in its tree. That finds a
// page which was left out, but also a block that was merely leaked. So it is only used where the
// applied state does not say which rows a table must have.
Status verify_pages(WtConnection& connection, bool rows_are_counted, const std::string& folder) {
#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
  const __lsan::ScopedDisabler leaks;  // the engine loses a few pages when a verification fails
#endif
  // This needs a session of its own: a table can only be verified while no session has it open.
  WtSession session(connection);
  for (const std::string_view uri : tables_of(connection)) {
    const bool strict = !rows_are_counted || uri == kElementsUri || uri == kMetaUri;
    const int code = session.get()->verify(session.get(), uri.data(), strict ? "strict" : nullptr);
    if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  }
  return ok();
}

}  // namespace

Result<AppliedState> verify_store(const StoreOptions& options) {
  auto connection = open_engine(options, Presence::kMustExist);
  if (!connection) return tl::unexpected(connection.error());
  return verify_tables(**connection, options.folder);
}

// Checksums do not show a page that the engine has left out, or taken from another time.
Result<AppliedState> verify_tables(WtConnection& connection, const std::string& folder) {
  Status intact = verify_pages(connection, true, folder);
  if (!intact) return tl::unexpected(intact.error());
  Result<AppliedState> state = read_checkpointed_state(connection, folder);
  if (!state) return state;
  if (has_postponed_changes(connection)) {
    intact = verify_pages(connection, false, folder);
  } else {
    intact = compare_indexes(connection, *state, folder);
    if (intact) intact = measure_history(connection, *state, folder);
  }
  if (!intact) return tl::unexpected(intact.error());
  return state;
}

}  // namespace kvorum::storage
