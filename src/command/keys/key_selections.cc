// DELALL and CHECKALL: the writes on a pattern or range of keys. They pass over the keys that their
// user may not access, whose permissions are part of the log entry.

#include <algorithm>
#include <string>

#include "base/feature_level.h"
#include "base/parse_number.h"
#include "command/acl/permissions.h"
#include "command/families.h"
#include "command/keys/selected_keys.h"
#include "state/collection/bulk_change.h"
#include "state/database.h"
#include "state/memory/portions.h"

namespace kvorum::command {
namespace {

// The selected keys that the user of the command may access.
class PermittedKeys {
 public:
  PermittedKeys(Keyspace& keys, const KeySelection& selection, const CommandSpec& row,
                acl::Access access)
      : keys_(keys), selection_(selection), access_(access) {
    const acl::User* user = keys.script().user;
    permitted_ =
        user != nullptr ? acl::keys_allowed_with(*user, row, access, keys.database()) : permitted_;
  }

  // Includes due keys. `bulk`, which may be null, counts every key that is passed.
  void for_each(std::optional<std::string_view> after, BulkChange* bulk,
                const storage::View::Visit& visit) const {
    for_each_within(keys_, selection_.bounds(), after,
                    [&](std::string_view key, const storage::Record& record) {
                      keys_.script().reads.walked += 1 + permitted_.some.size();
                      keys_.script().reads.row_bytes += key.size() * (1 + permitted_.some.size());
                      if (bulk != nullptr && !bulk->read(1)) return false;
                      const bool wanted = selection_.matches(key) && permitted_.allow(key, access_);
                      return !wanted || visit(key, record);
                    });
  }

 private:
  Keyspace& keys_;
  const KeySelection& selection_;
  const acl::Access access_;
  acl::Patterns permitted_{true, {}};
};

const CommandSpec& delall_row() {
  return key_selections_commands()[0];
}

const CommandSpec& checkall_row() {
  return key_selections_commands()[1];
}

bool check_delall(Args args, ReplyWriter& reply) {
  return parse_selection(args[1], reply).has_value();
}

// False: it exceeds storage.max_bulk_rows, and the error reply was written.
bool may_delete(const Keyspace& keys, const PermittedKeys& selected, ReplyWriter& reply) {
  BulkChange bulk(keys);
  if (!bulk.limited()) return true;
  selected.for_each(std::nullopt, &bulk,
                    [&](std::string_view key, const storage::Record&) { return bulk.count(key); });
  return bulk.allowed(reply);
}

void delall(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<KeySelection> selection = parse_selection(args[1], reply);
  if (!selection) return;
  const PermittedKeys selected(keys, *selection, delall_row(), acl::kMayWrite);
  if (!may_delete(keys, selected, reply)) return;
  int64_t removed = 0;
  const auto walk = [&selected](std::optional<std::string_view> after, const AddName& add) {
    selected.for_each(after, nullptr,
                      [&](std::string_view key, const storage::Record&) { return add(key); });
  };
  handle_in_portions(keys, kNoLimit, walk, [&](const std::string& shown) {
    const std::string key = qualify(keys.database(), shown);
    if (const std::optional<storage::KeyHeader> header = keys.open_header(key)) {
      keys.remove(key, *header, events::kDel);
      ++removed;
    }
    return true;
  });
  reply.integer(removed);
}

// Every change gives its key a new highest id, and without one the number of keys can only fall. No
// two keys have the same id, so SWAPDB shows too.
struct SelectionState {
  uint64_t count = 0;
  EventId newest;
  bool operator==(const SelectionState&) const = default;
};

std::optional<SelectionState> parse_selection_state(Args args) {
  const std::optional<uint64_t> count = parse_number<uint64_t>(args[2]);
  const std::optional<EventId> newest = EventId::parse(args[3]);
  if (!count || !newest) return std::nullopt;
  return SelectionState{*count, *newest};
}

bool check_checkall(Args args, ReplyWriter& reply) {
  if (!parse_selection(args[1], reply)) return false;
  if (parse_selection_state(args)) return true;
  return fail_parsing("ERR expected a number of keys, and an id such as 42-0", reply);
}

bool is_as_expected(Keyspace& keys, Args args) {
  const Result<KeySelection> selection = KeySelection::parse(args[1]);
  const std::optional<SelectionState> expected = parse_selection_state(args);
  if (!selection || !expected) return false;
  SelectionState found;
  PermittedKeys(keys, *selection, checkall_row(), acl::kMayRead)
      .for_each(std::nullopt, nullptr, [&](std::string_view, const storage::Record& record) {
        if (keys.due(record.header)) return true;
        found.newest = std::max(found.newest, record.header.modified);
        return ++found.count <= expected->count && found.newest <= expected->newest;
      });
  return found == *expected;
}

void checkall(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_checkall(args, reply)) reply.integer(is_as_expected(keys, args) ? 1 : 0);
}

constexpr CommandSpec kKeySelectionsRows[] = {
    {.name = "delall",
     .arity = 2,
     .flags = kFlagWrite | kFlagSelectsKeys,
     .group = "generic",
     .categories = "@keyspace @dangerous",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys in the range, or with the pattern's prefix",
     .summary = "Removes the keys in a range, or those that match a pattern",
     .syntax = "pattern",
     .handler = Write{delall},
     .check = check_delall,
     .level = kKeyRanges},
    {.name = "checkall",
     .arity = 4,
     .flags = kFlagWrite | kFlagSelectsKeys,
     .group = "generic",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys in the range, or with the pattern's prefix",
     .summary = "Lets a transaction run only if the keys of a range or pattern are unchanged",
     .syntax = "pattern count newest-id:string",
     .handler = Write{.run = checkall, .holds = is_as_expected},
     .check = check_checkall,
     .level = kKeyRanges},
};

}  // namespace

std::span<const CommandSpec> key_selections_commands() {
  return kKeySelectionsRows;
}

}  // namespace kvorum::command
