// Executor: turns committed entries into changes, deterministically. Owned by the applier. Nodes
// that execute the same entries on the same state end up with the same state, ids and events.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "command/batch.h"
#include "command/command_times.h"
#include "command/legacy_meter.h"
#include "command/lookahead.h"
#include "command/riders.h"
#include "command/table.h"
#include "raft/types.h"
#include "resp/protocol.h"
#include "state/cache/cache_keeper.h"
#include "state/event.h"
#include "state/history_recorder.h"
#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The revision of the state after an item of an entry, and whether the item created it.
struct ReachedRevision {
  uint64_t revision = 0;
  bool changed = false;
};

// The changes of an entry are committed in parts of about this weight (Keyspace::weight), because
// the engine keeps the changes of a transaction in its cache. Parts end after an item. The end of a
// part also ends a row of the history, so it must be the same on every node.
inline constexpr uint64_t kPartWeightMax = 4 << 20;

enum class Executed : uint8_t {
  kDone,
  kPart,    // commit, then execute the entry again in a new transaction to continue
  kFailed,  // roll back, then execute the entry again in a new transaction
};

using CommandProtocols = std::map<size_t, std::vector<resp::Protocol>>;

// The replies of one entry. The reply to item i is the part of `bytes` from ends[i - 1] to ends[i];
// an expire-due item and a skipped one have an empty one. The reply to a transaction is an array.
// element_ends has the end of each of its elements, for all transactions in order. A transaction
// that did not run has no elements.
struct ReplyBuffer {
  // False: the batch was executed before, or is not the next one of its proposer. It changed
  // nothing, and there are no replies.
  bool executed = true;
  std::string bytes;
  std::vector<size_t> ends;
  std::vector<size_t> element_ends;
  std::vector<uint64_t> element_changes;  // changes of its transaction, up to each element
  std::vector<ReachedRevision> reached;   // one per item, if events are collected too
  std::vector<std::pair<size_t, ScriptTrace>> scripts;  // by item, for those that ran any
  RiderReplies ridden;

  // Set by the caller; clear() keeps it. By item: the protocol of each command's reply, for
  // transactions in which HELLO changes the protocol.
  CommandProtocols command_protocols;
  std::shared_ptr<const Riders> riders;  // the same; may be null
  bool script_arguments = false;         // the same; see ScriptTrace::with_arguments
  // The same: how much the node can hold for all its clients. It keeps far less in flight.
  size_t bytes_max = resp::ReplyWriter::kUnbounded;

  void clear();
  // The current size. cut() removes everything that was added after it.
  struct Mark {
    size_t bytes = 0;
    size_t items = 0;
    size_t elements = 0;
    size_t reached = 0;
    size_t riders = 0;
  };
  Mark mark() const {
    return {bytes.size(), ends.size(), element_ends.size(), reached.size(), ridden.replies.size()};
  }
  void cut(const Mark& mark);
  size_t items() const { return ends.size(); }
  std::string_view reply(size_t item) const;
  // The protocol of a command's reply. `otherwise` is the protocol of its transaction.
  resp::Protocol protocol_of(size_t item, size_t command, resp::Protocol otherwise) const;
};

// Executes a configuration entry: stores it, and does what a rise of the feature level requires.
void apply_configuration(storage::Transaction& transaction,
                         const raft::Configuration& configuration);

class Executor {
 public:
  // The table must outlive the executor. Only tests change the limits: all nodes need the same.
  explicit Executor(const CommandTable& table, uint64_t part_weight_max = kPartWeightMax,
                    MeterLimits meter_limits = {})
      : table_(table), part_weight_max_(part_weight_max), one_meter_(history_, meter_limits) {}
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // Executes a kCommands entry, or the rest of it, on `transaction` and sets its applied state. If
  // `events` is not null, all changes are appended to it. If `replies` is not null, it is cleared
  // at the first item and filled; the reply to item i has the protocol protocols[i], or RESP2
  // beyond their end. Without `replies`, commands that only read are skipped. After kFailed, the
  // caller cuts replies and events back to their size at the beginning of the transaction.
  [[nodiscard]] Executed execute(const raft::Entry& entry, storage::Transaction& transaction,
                                 EventBatch* events, std::span<const resp::Protocol> protocols,
                                 ReplyBuffer* replies);

  // Null without an audit log. The caller tells it how each transaction has ended.
  AuditRecorder* audit() const { return audit_; }
  void set_audit(AuditRecorder* audit) { audit_ = audit; }

  // Without them, no use of a key is noted.
  void set_key_uses(KeyUses& uses) { uses_ = &uses; }

  // Of the entry that was executed last.
  CommandTimes& times() { return times_; }

  // See Keyspace::sort_bytes().
  void set_sort_bytes(uint64_t bytes) { sort_bytes_ = bytes; }

  // See Meter::ask_for_memory().
  void ask_for_memory(std::function<bool()> ask) { one_meter_.ask_for_memory(std::move(ask)); }

  // The weight of the last call's changes.
  uint64_t weight() const { return weight_; }

  // What a transaction has done.
  struct Tally {
    uint64_t changes = 0;  // its events, and its writes without one, such as FUNCTION LOAD
    uint64_t expired = 0;
    uint64_t evicted = 0;
  };
  // Call one of these after every transaction.
  Tally committed();
  void rolled_back() {
    tally_ = {};
    messages_.clear();
  }
  // After a rollback, if other entries may take the place of those that were executed.
  void forget_abandoned() { abandoned_.clear(); }
  // False if nobody will get what scripts publish from now on.
  void collect_messages(bool wanted) { collects_messages_ = wanted; }
  // What scripts have published. Call this after every commit.
  std::vector<ScriptMessage> take_messages() { return std::exchange(messages_, {}); }
  // Whether users may have changed since the last call.
  bool take_shared_changed() { return std::exchange(shared_changed_, false); }

 private:
  // The index of the entry, and the item's position in it.
  using ItemId = std::pair<raft::Index, size_t>;

  Executed run_items(const raft::Entry& entry, storage::Transaction& transaction,
                     EventBatch* events, std::span<const resp::Protocol> protocols,
                     ReplyBuffer* replies);
  void look_ahead(const BatchReader& reader, Keyspace& keys);
  void run_riders(size_t item, const Keyspace& keys, uint64_t revision, ReplyBuffer* replies);
  bool has_blocked(std::string_view reply) const;
  void begin_part(storage::Transaction& transaction, Keyspace& keys, bool has_client);
  bool ends_part(Keyspace& keys) const;
  bool is_allowed(const BatchReader& reader, Keyspace& keys, resp::ReplyWriter& reply);
  bool run_item(const ItemId& id, Keyspace& keys, resp::ReplyWriter& reply, ReplyBuffer* replies);
  bool run_commands(const ItemId& id, Keyspace& keys, resp::ReplyWriter& reply,
                    ReplyBuffer* replies);
  const acl::User* user_with(std::string_view permissions);
  // Of the current item.
  bool has_commands() const;
  std::span<const std::vector<std::string_view>> commands() const;
  bool is_only_in_log() const;
  bool has_script() const;
  bool stores_values() const;
  bool overfills_cache(Keyspace& keys) const;
  bool run_command(Keyspace& keys, Args args, std::string& out, resp::Protocol protocol,
                   bool reads);
  std::string run_transaction(size_t item, Keyspace& keys, const BatchTransaction& transaction,
                              resp::ReplyWriter& reply, ReplyBuffer* replies);
  bool has_keyless_write(const BatchTransaction& transaction) const;
  bool conditions_hold(Keyspace& keys, const BatchTransaction& transaction) const;
  void note_keys_of(Keyspace& keys, const BatchTransaction& transaction);
  const CommandSpec& row_of(Args args) const;

  const CommandTable& table_;
  const uint64_t part_weight_max_;
  uint64_t sort_bytes_ = kSortBytesMin;
  HistoryRecorder history_;
  Meter one_meter_;
  LegacyMeter legacy_meter_{history_};
  Meter* meter_ = nullptr;  // one of these, for the current part
  CacheKeeper caches_;
  KeyUses* uses_ = nullptr;
  AuditRecorder* audit_ = nullptr;
  Lookahead lookahead_;
  RiderRunner rider_runner_;
  CommandTimes times_;
  Tally tally_;  // since the last commit
  uint64_t weight_ = 0;
  // Items that exceeded a limit halfway and are not committed yet, with their errors. They are
  // refused when their entry is executed again.
  std::map<ItemId, std::string> abandoned_;
  uint32_t refused_in_part_ = 0;  // how many the current part has passed, except for space
  bool lacked_space_ = false;     // it has passed one that did not fit the space budget
  // Of the state. Read once in each part, and again after an item that may have changed it.
  std::optional<uint64_t> users_version_;
  // How long the buffer of replies may become through a command that changes nothing, and through
  // one that does. Both are 0 if nobody waits for the replies.
  size_t read_bytes_max_ = 0;
  size_t write_bytes_max_ = 0;
  std::vector<ScriptMessage> messages_;
  bool collects_messages_ = true;
  bool shared_changed_ = false;
  // The permissions that were decoded last.
  std::string permissions_;
  std::shared_ptr<const acl::User> user_;
  std::shared_ptr<const acl::User> changed_user_;  // see acl::SecondCheck::script_user
  ScriptTrace trace_;                              // of the current item
  BatchItem item_;                                 // a member so that its vectors keep their memory
  ReplyBuffer discarded_;                          // receives the replies that nobody waits for
  std::deque<std::string> qualified_keys_;         // of item_, if its batch has plain keys
};

}  // namespace kvorum::command
