#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "command/executable.h"
#include "command/families.h"
#include "command/scan_options.h"
#include "resp/growing_array.h"
#include "state/database.h"

namespace kvorum::command {

using storage::KeyHeader;
using storage::Record;

namespace {

// The steps of visiting a key (Keyspace::spend).
constexpr uint64_t kStepsPerKey = 100;

// The steps of matching one byte of a key, in the worst case.
constexpr uint64_t kStepsPerByte = 8;

uint64_t steps_to_match(std::string_view key) {
  return kStepsPerKey + key.size() * kStepsPerByte;
}

// SCAN visits this many keys before it returns fewer than COUNT.
constexpr uint64_t kVisitedMin = 10'000;

// How often RANDOMKEY may draw a due key before it searches for a key that is not due.
constexpr int kRandomDraws = 100;

struct ScanPage {
  std::vector<std::string> keys;
  uint64_t cursor = 0;  // of the next page; 0 after the last one
  bool too_long = false;
};

// A cursor is a place in the order of creation. Its bits have one of two forms. The second is used
// if an id does not fit into the first, as after a restore.
//
//   0, revision, change:20    the keys created before that event
//   1, revision               the keys created before that revision
//
// Many clients parse cursors as doubles or signed numbers, so they have 53 bits. Before
// level 6 they had 64, which scripts in the log may have seen.
class CursorForm {
 public:
  explicit CursorForm(const Keyspace& keys)
      : whole_revision_(keys.feature_level().has_short_cursors() ? kShortMark : kLongMark) {}

  bool is_exact(EventId id) const {
    return id.revision < whole_revision_ >> kChangeBits && id.change <= kChangeMask;
  }
  uint64_t before(EventId id) const {
    return is_exact(id) ? id.revision << kChangeBits | id.change : whole_revision_ + id.revision;
  }
  EventId place_of(uint64_t cursor) const {
    if (cursor >= whole_revision_) return {cursor - whole_revision_, 0};
    return {cursor >> kChangeBits, static_cast<uint32_t>(cursor & kChangeMask)};
  }

 private:
  static constexpr uint64_t kShortMark = uint64_t{1} << 52;
  static constexpr uint64_t kLongMark = uint64_t{1} << 63;
  static constexpr int kChangeBits = 20;
  static constexpr uint64_t kChangeMask = (uint64_t{1} << kChangeBits) - 1;

  uint64_t whole_revision_;
};

// Whether a page takes less work if all keys of the database are sorted for it, than if the keys of
// the other databases are passed over.
bool is_small_share(Keyspace& keys, uint64_t count) {
  constexpr uint64_t kSortedMax = 100'000;
  constexpr uint64_t kVisitsPerSortedKey = 4;
  const uint64_t all = keys.view().applied_state().key_count;
  if (all <= kVisitedMin || !keys.feature_level().has_many_databases()) return false;
  if (keys.keys().databases().recount_from() != nullptr) return false;
  const uint64_t own = keys.keys().counts(keys.database()).keys;
  return own <= kSortedMax && kVisitsPerSortedKey * own * own < std::min(count, own + 1) * all;
}

// Like KeyStore::for_each_created_before(), but reads only the selected database. False: this takes
// too many steps.
bool for_each_sorted_before(Keyspace& keys, std::optional<EventId> before,
                            const KeyStore::VisitCreated& visit) {
  std::vector<std::pair<EventId, std::string>> found;
  bool whole = true;
  keys.keys().for_each(keys.database(), {}, [&](std::string_view key, const Record& record) {
    whole = keys.spend(steps_to_match(key));
    if (!before || record.header.created < *before) found.emplace_back(record.header.created, key);
    return whole;
  });
  if (!whole) return false;
  std::sort(found.begin(), found.end(), std::greater<>());
  for (const auto& [created, key] : found) {
    if (!visit(created, key)) break;
  }
  return true;
}

// The cursor is the id at which the oldest key visited so far was created. The next page begins
// with the keys created before it. A key keeps this id for as long as it exists, so it is visited
// exactly once. The cursor only decreases, so newer keys are not visited.
ScanPage read_page(Keyspace& keys, uint64_t cursor, const ScanOptions& options, size_t bytes_max) {
  ScanPage page;
  uint64_t found = 0;
  size_t bytes = 0;
  const CursorForm form(keys);
  EventId oldest;
  // Keys of other databases are passed over, but not too many in one call.
  uint64_t visited = 0;
  const uint64_t visited_max = std::max(options.count, kVisitedMin);
  const auto before = cursor == 0 ? std::nullopt : std::optional<EventId>(form.place_of(cursor));
  const auto visit = [&](EventId created, std::optional<std::string_view> key) {
    const bool may_end =
        form.is_exact(oldest) ? created != oldest : created.revision != oldest.revision;
    const bool enough = found >= options.count || visited >= visited_max;
    if (enough && may_end) {
      page.cursor = form.before(oldest);
      return false;
    }
    page.too_long = !keys.spend(steps_to_match(key.value_or("")));
    if (page.too_long) return false;
    oldest = created;
    ++visited;
    if (!key) return true;
    ++found;
    if (options.pattern && !options.pattern->matches(*key)) return true;
    bytes += sizeof(std::string) + page.keys.emplace_back(*key).size();
    page.too_long = bytes > bytes_max;
    return !page.too_long;
  };
  if (!is_small_share(keys, options.count)) {
    keys.keys().for_each_created_before(keys.database(), before, visit);
  } else if (!for_each_sorted_before(keys, before, visit)) {
    page.too_long = true;
  }
  return page;
}

bool wanted(Keyspace& keys, std::string_view key, const ScanOptions& options, bool may_hide) {
  if (!may_hide && !options.type) return true;
  const std::optional<KeyHeader> header =
      keys.find_header(qualify(keys.database(), key), Keyspace::Miss::kQuiet);
  return header && (!options.type || is_word(*options.type, type_name(header->type)));
}

void keys_matching(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::string_view pattern = args[1];
  const LiteralPrefix prefix = literal_prefix(pattern);
  if (prefix.is_literal()) {
    const std::string key = qualify(keys.database(), prefix.text);
    const bool found = keys.find_header(key, Keyspace::Miss::kQuiet).has_value();
    reply.array(found ? 1 : 0);
    if (found) reply.bulk(prefix.text);
    return;
  }
  const Glob glob(pattern);
  resp::GrowingArray found(reply);
  bool whole = true;
  keys.keys().for_each(keys.database(), prefix.text,
                       [&](std::string_view key, const Record& record) {
                         whole = keys.spend(steps_to_match(key));
                         if (!whole) return false;
                         if (keys.due(record.header)) return true;
                         if (!prefix.is_prefix() && !glob.matches(key)) return true;
                         // A script is charged for the whole walk.
                         return found.add(key) || keys.in_write();
                       });
  if (!whole) return reply.leave_out();
  found.finish();
}

void scan(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> cursor = parse_cursor(args[1], reply);
  if (!cursor) return;
  const std::optional<ScanOptions> options =
      parse_scan_options(keys, args, 2, ScanOf::kKeys, reply);
  if (!options) return;
  ScanPage page = read_page(keys, *cursor, *options, working_bytes_max(keys, reply));
  if (page.too_long) return reply.leave_out();
  const UnixMillis first_deadline = keys.view().first_deadline();
  // Until the repair has ended, some stored names belong to no key (KeyStore::repair).
  const bool may_hide = (first_deadline != 0 && first_deadline <= keys.now()) ||
                        !keys.feature_level().has_legacy_keys_kept() ||
                        keys.keys().databases().recount_from() != nullptr;
  std::erase_if(page.keys,
                [&](const std::string& key) { return !wanted(keys, key, *options, may_hide); });
  reply.array(2);
  reply.bulk(std::to_string(page.cursor));
  reply.array(page.keys.size());
  for (const std::string& key : page.keys) reply.bulk(key);
}

void randomkey(Keyspace& keys, Args, ReplyWriter& reply) {
  for (int draw = 0; draw < kRandomDraws; ++draw) {
    // A script may write what it has drawn.
    constexpr uint64_t kStepsOfLegacyKey = 10'000;
    if (keys.in_write() && !keys.spend(kStepsOfLegacyKey)) return reply.leave_out();
    const auto choose = keys.in_write() ? &KeyStore::legacy_key : &KeyStore::random_key;
    const std::optional<std::string> key =
        (keys.keys().*choose)(keys.database(), keys.next_random());
    if (!key) return reply.null();
    const std::string name = qualify(keys.database(), *key);
    if (keys.find_header(name, Keyspace::Miss::kQuiet)) return reply.bulk(*key);
  }
  std::optional<std::string> live;
  bool whole = true;
  keys.keys().for_each(keys.database(), "", [&](std::string_view key, const Record& record) {
    whole = keys.spend(kStepsPerKey);
    if (whole && !keys.due(record.header)) live.emplace(key);
    return whole && !live.has_value();
  });
  if (!whole) return reply.leave_out();
  live ? reply.bulk(*live) : reply.null();
}

constexpr CommandSpec kKeyWalksRows[] = {
    {.name = "keys",
     .arity = 2,
     .flags = kFlagReadOnly,
     .group = "generic",
     .categories = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys that start as the pattern does",
     .summary = "Gives every key that matches a pattern",
     .syntax = "pattern",
     .tips = "request_policy:all_shards nondeterministic_output_order",
     .handler = Read{keys_matching}},
    {.name = "scan",
     .arity = -2,
     .flags = kFlagReadOnly,
     .group = "generic",
     .since = "2.8.0",
     .complexity = "O(N) where N is COUNT",
     .summary = "Gives the keys page by page",
     .syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     .tips = "nondeterministic_output request_policy:special",
     .handler = Read{scan}},
    {.name = "randomkey",
     .arity = 1,
     .flags = kFlagReadOnly,
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives some key",
     .tips = "request_policy:all_shards nondeterministic_output",
     .handler = Read{randomkey}},
};

}  // namespace

std::span<const CommandSpec> key_walks_commands() {
  return kKeyWalksRows;
}

}  // namespace kvorum::command
