// The data of a kCommands log entry: a batch of commands. Proposers build it, the executor reads
// it. The grammar below defines its format. A reader never trusts a count that the remaining bytes
// cannot hold.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/event_id.h"
#include "command/spec.h"
#include "command/watched.h"
#include "raft/types.h"
#include "state/work_limits.h"

namespace kvorum::command {

//   batch       = limit:varint count:varint work? users? item* identity?
//   limit       = value_bytes_max * 2, plus 1 if an identity follows the items
//   work        = 6:u8 count:varint varint*   the first members of WorkLimits; only before an item,
//                                             since feature level 5; its presence also says
//                                             that keys are qualified (plain_keys.h); at most
//                                             four below feature level 10, five below 12
//   users       = 11:u8 number:varint         the users version that the items were checked under
//                                             (acl/user_versions.h) * 2, plus 1 if one of them
//                                             changes the users; only before an item, since
//                                             feature level 11
//   identity    = node:u64 incarnation:u64 sequence:u64, little-endian
//   item        = (7:u8 permissions:bytes)? (9:u8 author:bytes)? (8:u8 chain:varint)?
//                 (12:u8 caller:bytes)? kind:u8 body
//                                the permissions of its user (acl/user.h), since feature level 5;
//                                its author (state/audit_record.h), since feature level 10;
//                                its chain, which is not 0, since feature level 10;
//                                its caller (acl/caller.h), only after `users`
//   kind 0      command:         argc:varint (length:varint bytes)*
//   kind 1      transaction:     watches:varint (key revision:varint change:varint)*
//                                commands:varint command*
//   kind 2      expire due:      most:varint
//                                removes up to `most` keys that are due at the entry's stamp, and
//                                up to as many rows of the history
//   kind 3      nothing:         versions before feature level 1 compared their whole state here
//   kind 4      history policy:  max_bytes:varint max_age_ms:varint
//                                applies from here on
//   kind 5      check:           from:bytes most:varint
//                                changes nothing: all nodes compare this slice of their state here;
//                                since feature level 1
//   kind 10     grace:           prefix:bytes milliseconds:varint
//                                keys with the prefix live at least this long after the entry's
//                                stamp (state/grace.h); since feature level 10;
//                                since level 12, so do leases (state/mvcc/leases.h)
//   kind 13     space budget:    limit:varint spare:varint
//                                see state/space_budget.h; since feature level 11
//   kind 14     transaction:     watches:varint (key revision:varint change:varint since:varint)*
//                                commands:varint command*
//                                `since` is that of watched.h plus 1, or 0; since feature level 12
//
// value_bytes_max is the size up to which a value may grow (APPEND, SETRANGE). It is part of the
// entry because a node's own configuration must not decide what a command does.
//
// A chain is a blocking write, such as BLPOP, and the items of its connection that follow it in the
// batch. Once a blocking write of a chain finds nothing, the rest of the chain is skipped.

// The proposer of a batch, and the batch's number. The state machine executes each batch of a
// proposer once and in order, however often it appears in the log. The first batch of an
// incarnation has sequence 1, and each further batch the next number. Once a newer incarnation has
// begun, batches of older ones are never executed. So a batch whose outcome is unknown can be
// proposed again.
struct BatchIdentity {
  raft::NodeId node;
  uint64_t incarnation = 0;  // increases with every incarnation of the node
  uint64_t sequence = 0;
  bool operator==(const BatchIdentity&) const = default;
};

inline constexpr size_t kIdentityBytes = size_t{3} * 8;
// Adds an identity to a batch that has none.
void identify(std::string& data, const BatchIdentity& identity);
// Removes the identity.
void take_identity(std::string& data);
// nullopt if the batch has none, or is malformed.
std::optional<BatchIdentity> identity_of(std::string_view data);

// Replaces items by ones that do nothing and have an empty reply. The others keep their numbers.
void withdraw_items(std::string& data, const std::set<size_t>& items);

class BatchBuilder {
 public:
  explicit BatchBuilder(uint64_t value_bytes_max = kValueBytesMaxDefault)
      : value_bytes_max_(value_bytes_max) {}

  void set_work_limits(const WorkLimits& limits) { work_limits_ = limits; }
  // Leaves out the field that says that keys are qualified, as releases without databases did.
  void omit_key_form() { tells_key_form_ = false; }
  // For the next item. Empty: everything is allowed.
  void restrict_scripts(std::string_view permissions);
  // For the next item, after restrict_scripts(). Empty: it has no author.
  void sign(std::string_view author);
  // For the next item, after both.
  void chain(uint64_t number);
  // Applies to all items of a batch. Nothing: the feature level has no users versions.
  void set_users_version(std::optional<uint64_t> version) { users_version_ = version; }
  // For the next item, after all of these.
  void name_caller(std::string_view caller);
  void add(Args args);
  void add_transaction(std::span<const Watched> watches,
                       std::span<const std::vector<std::string>> commands);
  void add_expire_due(uint64_t most);
  // Must be the only item of its batch. `from` and `bytes_max`: see state_hash.h.
  void add_check(std::string_view from, uint64_t bytes_max);
  // See storage::HistoryState.
  void add_history_policy(uint64_t max_bytes, uint64_t max_age_ms);
  void add_grace(std::string_view prefix, uint32_t milliseconds);
  void add_space_budget(uint64_t limit, uint64_t spare);

  size_t items() const { return items_; }
  size_t bytes() const { return body_.size(); }
  bool empty() const { return items_ == 0; }
  // Returns the entry's data and empties the builder.
  std::string take();

 private:
  ByteWriter begin_item(uint8_t kind);

  uint64_t value_bytes_max_;
  WorkLimits work_limits_;
  std::optional<uint64_t> users_version_;
  bool changes_users_ = false;
  std::string body_;
  size_t items_ = 0;
  bool tells_key_form_ = true;
  bool has_marker_ = false;  // a word begins with kDatabaseMarker, so the form of keys matters
};

struct BatchCommand {
  std::vector<std::string_view> args;
};
struct BatchTransaction {
  std::vector<WatchedView> watches;
  std::vector<std::vector<std::string_view>> commands;
};
struct BatchNothing {};
struct BatchCheck {
  std::string_view from;
  uint64_t bytes_max = 0;
};
struct BatchExpireDue {
  uint64_t most = 0;
};
struct BatchHistoryPolicy {
  uint64_t max_bytes = 0;
  uint64_t max_age_ms = 0;
};
struct BatchGrace {
  std::string_view prefix;
  uint32_t milliseconds = 0;
};
struct BatchSpaceBudget {
  uint64_t limit = 0;
  uint64_t spare = 0;
};
using BatchItem = std::variant<BatchCommand, BatchTransaction, BatchExpireDue, BatchNothing,
                               BatchHistoryPolicy, BatchCheck, BatchGrace, BatchSpaceBudget>;

// nullopt if the batch is not a check.
std::optional<BatchCheck> check_of(std::string_view data);

// Reads an entry's data without copying it: the items point into `data`. Plain commands, by far the
// most common items, reuse the vector that `item` already has.
class BatchReader {
 public:
  explicit BatchReader(std::string_view data);
  uint64_t value_bytes_max() const { return value_bytes_max_; }
  const WorkLimits& work_limits() const { return work_limits_; }
  bool says_qualified() const { return has_work_; }
  bool has_identity() const { return identified_; }
  std::optional<uint64_t> users_version() const { return users_version_; }
  bool changes_users() const { return changes_users_; }  // only known with a users version
  uint64_t items() const { return items_; }
  // False at the end, and if the data is malformed: ok() tells which.
  bool next(BatchItem& item);
  // Those of the last item.
  std::string_view permissions() const { return permissions_; }
  std::string_view author() const { return author_; }
  uint64_t chain() const { return chain_; }  // 0: none
  std::string_view caller() const { return caller_; }
  bool ok() const { return ok_; }
  size_t bytes_left() const { return reader_.rest().size(); }

 private:
  bool read_work_limits();
  void read_users_version();
  // Returns the kind of the item.
  uint8_t read_marks();
  bool read_args(std::vector<std::string_view>& args);
  bool read_transaction(BatchTransaction& transaction, bool has_since);
  bool fits(uint64_t count) const { return count <= reader_.rest().size(); }

  ByteReader reader_;
  uint64_t value_bytes_max_ = 0;
  WorkLimits work_limits_;
  std::string_view permissions_;
  std::string_view author_;
  std::string_view caller_;
  std::optional<uint64_t> users_version_;
  bool changes_users_ = false;
  uint64_t chain_ = 0;
  bool identified_ = false;
  bool has_work_ = false;
  uint64_t items_ = 0;
  uint64_t left_ = 0;
  bool ok_ = true;
};

}  // namespace kvorum::command
