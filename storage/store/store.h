// Store: the state machine's data, in a working set in memory above WiredTiger. After a crash it is
// in the state of its last checkpoint, and the write-ahead log is replayed from there.
// Data, applied index and revision change in one transaction, so they always match.
//
// Threads: one thread owns the Transaction (the applier), each reading thread owns a Reader, and
// one thread replaces the state. Everything else may be called from any thread. The Store must
// outlive the objects it creates. Its destructor takes a last checkpoint.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/result.h"
#include "base/shared_value.h"
#include "raft/types.h"

namespace kvorum::storage {

// The type byte of a key's header. The numbers are stored on disk and must never be reused.
enum class ValueType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kZset = 3,
  kHash = 4,
  kStream = 5
};
// Only in stored headers: commands see kString (src/state/string_value.h).
inline constexpr ValueType kChunkedString{6};

struct KeyHeader {
  ValueType type = ValueType::kString;
  EventId modified;         // the event of the last change
  EventId created;          // the event that created the key
  UnixMillis deadline = 0;  // 0: none
  bool operator==(const KeyHeader&) const = default;
};

// `value` points into the storage engine and is valid until the next call on the same View.
struct Record {
  KeyHeader header;
  std::string_view value;
};

// See View::element().
struct ElementRow {
  std::string_view key;
  std::string_view value;
};

// The newest executed batch of a node, so that no batch is executed twice.
struct Proposer {
  raft::NodeId node;
  uint64_t incarnation = 0;
  uint64_t sequence = 0;  // of the newest executed batch of that incarnation
  raft::Index index;      // of the entry with that batch
  bool operator==(const Proposer&) const = default;
};
// If more nodes than this have proposed, the one that proposed longest ago is forgotten. From
// feature level 9, former members go first.
inline constexpr size_t kProposersMax = 64;
// `proposers` must be sorted by node. Returns null if `node` is not among them.
const Proposer* find_proposer(std::span<const Proposer> proposers, raft::NodeId node);

// Describes the event history. Events are stored in the order of their ids, in rows whose content
// is opaque here. The limits are part of the replicated state, because nodes must agree on them. An
// id of {0, 0} means none.
struct HistoryState {
  uint64_t max_bytes = 0;   // limit for the rows, keys included; 0: no history is kept
  uint64_t max_age_ms = 0;  // 0: no age limit
  // All events after this id are kept, and none at or before it. A client that has seen everything
  // up to the floor or a later id can resume. Rows at or before the floor are about to be removed.
  EventId floor = {};
  EventId last = {};    // the latest event, whether it is kept or not
  uint64_t bytes = 0;   // of the existing rows, keys included
  EventId oldest = {};  // the first event of the oldest existing row
  UnixMillis oldest_stamp = 0;
  bool operator==(const HistoryState&) const = default;
};
// What a row's key adds to HistoryState::bytes.
inline constexpr size_t kHistoryKeyBytes = 12;

// The part of the replicated state besides the keys. It is cheap to copy: every transaction keeps a
// copy for a rollback.
struct AppliedState {
  raft::EntryId applied;        // the last entry that was executed completely
  uint64_t items_done = 0;      // executed items of the next entry, if it is executed in parts
  UnixMillis stamp = 0;         // of the entry `applied`
  uint64_t revision = 0;        // see EventId
  uint64_t key_count = 0;       // includes keys that are due but not removed yet
  uint64_t expiring_count = 0;  // how many of the keys have a deadline
  HistoryState history;
  SharedValue<raft::Configuration> configuration;
  uint64_t configuration_changes = 0;  // how often the configuration was replaced
  std::vector<Proposer> proposers;     // sorted by node
  uint32_t serial_offset = 0;          // added to a revision to get its DNS serial (new_history.h)
  bool operator==(const AppliedState&) const = default;

  const Proposer* find_proposer(raft::NodeId node) const {
    return storage::find_proposer(proposers, node);
  }
  // Adds the proposer, or replaces the one of the same node.
  void set_proposer(const Proposer& proposer);
  void set_configuration(const raft::Configuration& replacement) {
    configuration = SharedValue(replacement);
    ++configuration_changes;
  }
};

// A consistent view of the data. It ignores expiry: due keys are returned like others. A `visit`
// function may call everything on the same View, and the key that it was given stays valid
// meanwhile.
class View {
 public:
  virtual ~View() = default;

  virtual std::optional<Record> get(std::string_view key) = 0;
  // Like get(), but does not read the value if the engine can avoid it.
  virtual std::optional<KeyHeader> header(std::string_view key) = 0;

  // Every key that starts with `prefix`, in byte order, until `visit` returns false.
  using Visit = std::function<bool(std::string_view key, const Record& record)>;
  virtual void for_each(std::string_view prefix, const Visit& visit) = 0;

  // Every key at or after `start`, in byte order, until `visit` returns false.
  virtual void for_each_from(std::string_view start, const Visit& visit) = 0;

  // Keys in descending order of creation, until `visit` returns false. Starts with the newest key
  // created before `before`, or with the newest of all. SCAN uses this order: new keys never extend
  // a walk, and a key that exists throughout is always visited.
  using VisitCreated = std::function<bool(EventId created, std::string_view key)>;
  virtual void for_each_created_before(std::optional<EventId> before,
                                       const VisitCreated& visit) = 0;

  // Keys whose deadline is at or before `now`, earliest first, until `visit` returns false.
  using VisitDue = std::function<bool(UnixMillis deadline, std::string_view key)>;
  virtual void for_each_due(UnixMillis now, const VisitDue& visit) = 0;
  // The earliest deadline of all keys; 0 if no key has one.
  virtual UnixMillis first_deadline() = 0;

  // Returns a key selected by `random`, roughly uniformly, or nothing if there are no keys.
  virtual std::optional<std::string> random_key(uint64_t random) = 0;

  // Rows of the history in ascending order, until `visit` returns false. Starts with the row that
  // may hold the first event after `after`, but never before `history.oldest` of the applied state.
  // `row` is valid until `visit` returns. Callers that must not miss any row check
  // Reader::consistent() afterwards.
  using VisitHistory = std::function<bool(EventId first, std::string_view row)>;
  virtual void for_each_history(EventId after, const VisitHistory& visit) = 0;
  // The same in descending order, for rows whose first event is before `before`.
  virtual void for_each_history_back(EventId before, const VisitHistory& visit) = 0;

  // Element rows hold what collections are made of. Their keys are defined by src/command and are
  // never empty. `value` is valid until the next call on the same View, and during `visit`.
  virtual std::optional<std::string_view> element(std::string_view key) = 0;
  // Rows at or after `start`, in byte order, until `visit` returns false.
  using VisitElement = std::function<bool(std::string_view key, std::string_view value)>;
  virtual void for_each_element(std::string_view start, const VisitElement& visit) = 0;
  // Rows before `end`, which is not empty, in descending order.
  virtual void for_each_element_back(std::string_view end, const VisitElement& visit) = 0;
  // The same two for a `visit` that stops at the first row without `prefix`. The store need not
  // read that row, which may be huge. No such row may lie between the bound and those with the
  // prefix.
  virtual void for_each_element_of(std::string_view /*prefix*/, std::string_view start,
                                   const VisitElement& visit) {
    for_each_element(start, visit);
  }
  virtual void for_each_element_back_of(std::string_view /*prefix*/, std::string_view end,
                                        const VisitElement& visit) {
    for_each_element_back(end, visit);
  }
  // The number of element rows from `start` on and before `end`.
  uint64_t count_elements(std::string_view start, std::string_view end) {
    if (const std::optional<uint64_t> known = count_elements_in_memory(start, end)) return *known;
    uint64_t count = 0;
    for_each_element(
        start, [&](std::string_view key, std::string_view) { return key < end && ++count > 0; });
    return count;
  }
  // The key of the element row that follows `skipped` others, counted from `start` on. nullopt:
  // there is none.
  std::optional<std::string> element_after(std::string_view start, uint64_t skipped) {
    std::optional<std::string> found = element_after_in_memory(start, skipped);
    if (found) return found;
    for_each_element(start, [&](std::string_view key, std::string_view) {
      if (skipped-- == 0) found = key;
      return !found;
    });
    return found;
  }
  // The same two in logarithmic time. nullopt: not all of these rows are in memory. That differs
  // between members, so it must not show in any result.
  virtual std::optional<uint64_t> count_elements_in_memory(std::string_view /*start*/,
                                                           std::string_view /*end*/) {
    return std::nullopt;
  }
  virtual std::optional<std::string> element_after_in_memory(std::string_view /*start*/,
                                                             uint64_t /*skipped*/) {
    return std::nullopt;
  }

  // Announce up to kExpectedMax rows that are about to be used, so that they are fetched from
  // memory together.
  static constexpr size_t kExpectedMax = 16;
  static constexpr uint64_t kRowsInProcessorCache = 4096;  // among fewer, it gains nothing
  virtual void expect_keys(std::span<const std::string_view> /*keys*/) {}
  virtual void expect_elements(std::span<const std::string_view> /*keys*/) {}

  virtual const AppliedState& applied_state() = 0;
  // Reader::consistent() of the reader that has this view. A transaction is never lost.
  virtual bool consistent() const { return true; }
};

// The only writer. Its reads see its own writes, and it may have any size. If it refuses a change,
// as that of a dry run does, `failed()` becomes true, further changes have no effect, and commit()
// returns false.
class Transaction : public View {
 public:
  virtual void put(std::string_view key, const KeyHeader& header, std::string_view value) = 0;
  // Changes only the header, and returns the size of the value. The key must exist.
  virtual size_t put_header(std::string_view key, const KeyHeader& header) = 0;
  // Returns whether the key existed.
  virtual bool erase(std::string_view key) = 0;
  // Removes all keys and element rows.
  virtual void erase_all() = 0;

  virtual void put_element(std::string_view key, std::string_view value) = 0;
  // The same for rows with strictly ascending keys, which must not point into rows. This is much
  // faster for neighbours that are new.
  virtual void put_elements(std::span<const ElementRow> ascending) {
    for (const ElementRow& row : ascending) put_element(row.key, row.value);
  }
  // The row should exist, which the tests' store checks. A missing one is ignored.
  virtual void erase_element(std::string_view key) = 0;
  // The rows from `first` to `last`, which must not point into rows. For more than a few rows, this
  // is much faster.
  virtual void erase_elements(std::string_view first, std::string_view last) {
    for_each_element(first, [&](std::string_view key, std::string_view) {
      if (key > last) return false;
      erase_element(key);
      return true;
    });
  }

  // What commit() stores besides the keys. put() and erase() update key_count.
  virtual void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) = 0;
  // The first `items` of the next entry were executed and led to this revision.
  virtual void set_partly_applied(uint64_t items, uint64_t revision) = 0;
  virtual void set_configuration(const raft::Configuration& configuration) = 0;
  virtual void set_proposer(const Proposer& proposer) = 0;

  // Appends a row. The caller maintains the state of the history, and must update it with
  // set_history() before it reads the history.
  virtual void append_history(EventId first, std::string_view row) = 0;
  // Removes rows, starting at `history.oldest`, while `visit` returns true. `visit` must not use
  // this transaction.
  virtual void trim_history(const VisitHistory& visit) = 0;
  virtual void set_history(const HistoryState& history) = 0;

  virtual bool failed() const = 0;
  // False: nothing was written, and everything must be repeated in a new transaction. A commit
  // becomes durable with the next checkpoint.
  [[nodiscard]] virtual bool commit() = 0;
  virtual void rollback() = 0;
};

// Owned by one reading thread. begin() takes a new view and end() releases it. The store must keep
// old versions of the data in between, so keep that time short.
class Reader {
 public:
  virtual ~Reader() = default;
  virtual View& begin() = 0;
  virtual void end() = 0;
  // Returns false if the view was lost: rows that were not in memory came from a newer state, or
  // walks ended early because the state is about to be replaced, or because of interrupt(). A
  // caller that needs a consistent result starts again. Call this before end().
  virtual bool consistent() const { return true; }
  // Any thread: from now on, walks end early. For a reader that is no longer needed.
  virtual void interrupt() {}
  // From now on, walks end early once they have stepped over so many removed rows together. Returns
  // how much of the previous limit was left. At 0, the caller has to read again elsewhere.
  virtual uint64_t limit_removed_rows(uint64_t rows) { return rows; }
};

// Owned by the applier. One transaction at a time. begin() pauses while write-backs are behind.
class Writer {
 public:
  virtual ~Writer() = default;
  virtual Transaction& begin() = 0;
  // For a transaction that takes little time, and must be committed. It is faster, but views that
  // begin meanwhile may wait for it.
  virtual Transaction& begin_brief() { return begin(); }
  // Whether that pays, and probably nobody would wait.
  virtual bool prefers_brief() const { return false; }
  // Whether an open transaction has kept readers from loading rows since the last call.
  virtual bool take_hindered_loads() { return false; }
};

// A checkpoint held open, so that its files can be read while the store continues to work. A store
// can be opened in a folder that holds exactly these files. Used by one thread at a time; the store
// must outlive it.
class BackupSource {
 public:
  struct File {
    std::string name;
    uint64_t bytes = 0;
  };
  virtual ~BackupSource() = default;
  // The state in exactly this checkpoint.
  virtual const AppliedState& applied_state() = 0;
  // Copy the files in this order: a copy can't be opened before its last file is there.
  virtual const std::vector<File>& files() = 0;
  // Fills `into` from the file's `offset` on. Returns the number of bytes, which is smaller than
  // requested only at the end of the file.
  virtual Result<size_t> read(size_t file, uint64_t offset, std::span<char> into) = 0;
  // Passes damage in these files on to the store's EngineWatch.
  virtual void report_damage(std::string_view /*what*/) {}
};

enum class StoreSeverity : uint8_t { kInfo, kWarning, kError };
// Called from any thread, including the engine's own.
using StoreLog = std::function<void(StoreSeverity severity, std::string_view message)>;

// Called from any thread when a write of the engine finds the disk full. It may free space, or wait
// for some. True: the write is retried. False: the engine fails, which may end the process.
using DiskFull = std::function<bool()>;

// What the store's owner learns about the engine, on any thread. Either part may be empty.
struct EngineWatch {
  // The engine cannot read its files. The process usually ends right after this call.
  std::function<void(std::string_view what)> damaged = {};
  std::atomic<uint64_t>* steps = nullptr;  // grows while write-backs and checkpoints make progress
};

struct ScrubOptions {
  bool bypasses_cache = false;  // that of the kernel, where the file system allows it
  // Called before each read, and may wait. False ends the scrub.
  std::function<bool(uint64_t bytes)> may_read = {};
};

struct ScrubResult {
  enum class Verdict : uint8_t { kIntact, kDamaged, kUnknown };
  Verdict verdict = Verdict::kIntact;
  std::string reason = {};  // unless it is intact
};

struct StoreOptions {
  std::string folder;  // created if missing
  // The memory for the working set and the engine's cache. Any size works.
  uint64_t cache_bytes = 256 << 20;
  uint32_t readers_max = 64;
  StoreLog log = {};                // receives the engine's messages; may be empty
  DiskFull disk_full = {};          // empty: as if it always returned false
  std::string engine_options = {};  // added to WiredTiger's configuration; for tests and tuning
  EngineWatch watch = {};
  // If the disk has no room for a write-back, transactions only go on beyond the memory budget
  // while this is true, or null.
  const std::atomic<bool>* additions_stop = nullptr;
  // About how much data the element rows hold that belongs to no key. May be null.
  const std::atomic<uint64_t>* keyless_bytes = nullptr;
  // While this is false, not even a small write-back begins without room for its checkpoint. The
  // replay of the log would wait for it, and clients wait for the replay.
  const std::atomic<bool>* is_replayed = nullptr;
  // Called before a write-back or a checkpoint is refused. True: there is more room now.
  std::function<bool()> free_reserve = {};
  // For a new store: the pages of its keys take multiples of 512 bytes instead of 4096. Every
  // version opens such a store, but version 1.0 cannot salvage it.
  bool small_blocks = true;
};

struct StoreStats {
  uint64_t cache_bytes_used = 0;
  uint64_t cache_bytes_dirty = 0;  // changes that are not in the files yet
  // The pages that a write-back may have to change, at most. Usually they are far fewer.
  uint64_t page_bytes_unwritten = 0;
  uint64_t file_bytes = 0;
  uint64_t file_bytes_reusable = 0;  // free space within the files, as of the last checkpoint
  uint64_t redo_bytes = 0;           // not a part of file_bytes
  uint64_t removed_bytes = 0;        // about what was removed since the store was opened; may wrap
  uint64_t disk_bytes_free = 0;
  bool is_emptied = false;  // the next checkpoint frees the pages of all keys
  // What the next checkpoint may have to write. The engine may also write between checkpoints, and
  // all threads that need such a write then wait for free space. So clients' writes must stop well
  // before less than this is free.
  uint64_t disk_bytes_needed = 0;
  // The same without the rows that were removed. A checkpoint is refused if less is free, unless
  // the rest fits into the files.
  uint64_t disk_bytes_needed_min = 0;
  uint64_t checkpoints = 0;
  uint64_t checkpoint_last_ms = 0;
};

class Store {
 public:
  // Fails with a message if the folder is in use, damaged, or in another version's format.
  // Completes or undoes a replacement that was interrupted.
  static Result<std::unique_ptr<Store>> open(const StoreOptions& options);
  // The engine calibrates the processor's clock once per process, which takes about 0.1 s of
  // computing. This function does it in advance, on a thread that has nothing else to do. Join that
  // thread before calling open().
  static void warm_up();
  virtual ~Store() = default;

  // For short views. What they read from the engine is brought into memory.
  virtual std::unique_ptr<Reader> new_reader() = 0;
  // For views that stay open for long, or read much only once. They outlast write-backs.
  virtual std::unique_ptr<Reader> new_long_reader() { return new_reader(); }
  virtual std::unique_ptr<Writer> new_writer() = 0;

  // The state of the last commit; after open(), that of the last checkpoint.
  virtual AppliedState applied_state() = 0;

  // Makes everything committed before the call durable. Returns the applied state that the
  // checkpoint contains. Blocks, also while the state is being replaced or a transaction is open;
  // readers and later transactions continue. If the disk has no room for it, it fails.
  virtual Result<AppliedState> checkpoint() = 0;
  // Hands all commits to the engine, as a checkpoint does first. Then stats() knows their pages.
  virtual void write_back() {}
  // Whether transactions have to pause for write-backs.
  virtual bool is_behind() const { return false; }

  // Redo files (redo_files.h) shorten the replay after a crash. This loads those in `folder` that
  // lead on from the checkpoint, as far as their entries are in the log, and writes new ones there.
  // Call it before the first transaction.
  virtual void open_redo(const std::string& /*folder*/,
                         const std::function<bool(raft::EntryId)>& /*is_logged*/) {}
  // Has the commits so far added to them soon. False: only a checkpoint can keep a start short.
  virtual bool extend_redo() { return false; }
  // Has them removed soon, to make room on the disk.
  virtual void drop_redo() {}

  // Gives the disk the space that the files no longer need, for about `time_max`. Returns true if
  // another call may give back more. Blocks; readers and the writer continue. A store without files
  // has nothing to give back.
  virtual bool compact(std::chrono::seconds time_max) {
    static_cast<void>(time_max);
    return false;
  }
  // Copies the last checkpoint into `folder`, which must be absent or empty, and syncs it. A store
  // can be opened there.
  virtual Status backup(const std::string& folder) = 0;

  // Holds the last checkpoint open. Fails if too many others are held open.
  virtual Result<std::unique_ptr<BackupSource>> open_backup() = 0;
  // Reads every page of the last checkpoint, and compares the indexes with the keys. Damage does
  // not end the process. One call at a time; it gives way to replace().
  virtual ScrubResult scrub(const ScrubOptions& /*options*/) { return {}; }
  // Durably replaces all data with the store in `folder`, which must be complete, verified, and on
  // the same file system. The folder is gone afterwards. The call waits for an open transaction,
  // and for views that use the engine; those that need it later are lost. Anything committed during
  // the call is lost too. After an error, nothing was changed. Fails while a BackupSource is open.
  // The calling thread must not have a view open.
  virtual Result<AppliedState> replace(const std::string& folder) = 0;
  // Reads the whole store in `folder`, which must not be open. The error describes any damage.
  static Result<AppliedState> verify(const std::string& folder, uint64_t cache_bytes);

  // Never waits. The engine's cache does not count while the state is being replaced.
  virtual StoreStats stats() = 0;
};

}  // namespace kvorum::storage
