// FETCH, FETCHALL and RENEW: what DNS, HTTP, templates and registrations are built on.

#include <algorithm>
#include <limits>

#include "base/feature_level.h"
#include "command/acl/permissions.h"
#include "command/families.h"
#include "command/keys/selected_keys.h"
#include "command/strings/string_access.h"
#include "resp/growing_array.h"
#include "state/collection/hash.h"
#include "state/database.h"
#include "state/string_value.h"

namespace kvorum::command {
namespace {

constexpr uint64_t kNoFetchLimit = std::numeric_limits<uint64_t>::max();

struct FetchPage {
  std::optional<std::string_view> after;
  uint64_t count = kNoFetchLimit;
  uint64_t bytes_max = kNoFetchLimit;
  uint64_t value_bytes_max = kNoFetchLimit;
  bool values = true;
  bool created = false;
};

// Writes the entries of a reply, whose number is only known at the end.
class FetchedKeys {
 public:
  FetchedKeys(Keyspace& keys, ReplyWriter& reply, const FetchPage& page = {})
      : keys_(keys), reply_(reply), page_(page), entries_(reply), begin_(written()) {}

  // False: the page is full, or it is too much. `record` may be as stored.
  bool add(std::string_view key, const storage::Record& record) {
    const size_t start = reply_.buffer().size();
    const storage::KeyHeader header = record.header;
    const bool chunked = header.type == storage::kChunkedString;
    reply_.array(page_.created ? 6 : 5);
    reply_.bulk(key);
    reply_.bulk(type_name(chunked ? ValueType::kString : header.type));
    reply_.bulk(header.modified.to_string());
    write_time_left(header.deadline);
    values_ += 6;
    const size_t value_at = reply_.buffer().size();
    page_.values ? write_value(record) : reply_.null();
    if (reply_.incomplete()) return false;
    const bool fits = !is_full();
    if (!fits && entries_.count() > 0) {
      reply_.buffer().resize(start);
      return false;
    }
    if (!fits) {
      reply_.buffer().resize(value_at);
      reply_.null();
    }
    if (page_.created) reply_.bulk(header.created.to_string());
    entries_.add();
    return entries_.count() < page_.count && fits;
  }

  void finish() {
    if (keys_.out_of_steps()) return reply_.leave_out();
    entries_.finish_page(keys_.newest_change().to_string());
  }

 private:
  size_t written() const { return reply_.buffer().size() + reply_.counted_bytes(); }

  // A short value takes a client more memory than its bytes.
  bool is_full() const {
    constexpr uint64_t kValueBytesMin = 32;
    constexpr uint64_t kIdBytesMax = 38;
    const uint64_t bytes = written() - begin_ + (page_.created ? kIdBytesMax : 0);
    return oversized_ || std::max<uint64_t>(bytes, values_ * kValueBytesMin) > page_.bytes_max;
  }

  void write_value(const storage::Record& record) {
    const ValueType type = record.header.type;
    if (type == ValueType::kHash) return write_fields(Hash(keys_, record.value));
    if (type == ValueType::kSet) return write_members(Elements(keys_, record.value));
    if (!holds_string(record)) return reply_.null();
    const StringValue value(keys_.view(), record);
    if (value.size() > page_.value_bytes_max) return reply_.null();
    oversized_ = value.size() > page_.bytes_max;
    if (!oversized_) write_whole_string(value, reply_);
  }

  void write_element(std::string_view text) {
    text.size() > page_.value_bytes_max ? reply_.null() : reply_.bulk(text);
  }

  void write_time_left(UnixMillis deadline) {
    reply_.integer(deadline == 0 ? -1 : static_cast<int64_t>(deadline - keys_.now()));
  }

  void write_fields(Hash hash) {
    if (!spend_elements(keys_, 2 * hash.count(), reply_)) return;
    reply_.array(hash.live_count());
    hash.for_each([this](std::string_view name, const HashField& field) {
      reply_.array(3);
      reply_.bulk(name);
      write_element(field.value);
      write_time_left(field.deadline);
      values_ += 4;
      return !reply_.incomplete() && !is_full();
    });
  }

  void write_members(Elements set) {
    if (!spend_elements(keys_, set.count(), reply_)) return;
    reply_.array(set.count());
    set.for_each([this](std::string_view member, std::string_view) {
      write_element(member);
      ++values_;
      return !reply_.incomplete() && !is_full();
    });
  }

  Keyspace& keys_;
  ReplyWriter& reply_;
  const FetchPage page_;
  resp::GrowingArray entries_;
  const size_t begin_;
  uint64_t values_ = 0;
  bool oversized_ = false;  // the last string is longer than a page, so it was not read
};

void fetch(Keyspace& keys, Args args, ReplyWriter& reply) {
  FetchedKeys fetched(keys, reply);
  for (std::string_view key : args.subspan(1)) {
    const std::optional<storage::Record> record = keys.find_stored(key);
    pay_for_chunks(keys, StringValue(keys.view(), record));
    if (record && !fetched.add(shown_key(key), *record)) break;
  }
  fetched.finish();
}

// Logged scripts get the result of versions that had no limits on sizes.
std::optional<FetchPage> parse_fetch_page(Args options, bool logged, bool has_ranges) {
  FetchPage page;
  while (!options.empty()) {
    if (has_ranges && (is_word(options[0], "novalues") || is_word(options[0], "withcreated"))) {
      page.values &= !is_word(options[0], "novalues");
      page.created |= is_word(options[0], "withcreated");
      options = options.subspan(1);
      continue;
    }
    if (options.size() < 2) return std::nullopt;
    const int64_t number = parse_integer(options[1]).value_or(0);
    if (is_word(options[0], "after")) {
      page.after = options[1];
    } else if (is_word(options[0], "count") && number > 0) {
      page.count = static_cast<uint64_t>(number);
    } else if (is_word(options[0], "maxbytes") && number > 0 && !logged) {
      page.bytes_max = static_cast<uint64_t>(number);
    } else if (is_word(options[0], "maxvalue") && number > 0 && !logged) {
      page.value_bytes_max = static_cast<uint64_t>(number);
    } else {
      return std::nullopt;
    }
    options = options.subspan(2);
  }
  return page;
}

FeatureLevel level_of_fetchall(Args args) {
  const bool new_options = !parse_fetch_page(args.subspan(2), false, false) &&
                           parse_fetch_page(args.subspan(2), false, true);
  return is_range(args[1]) || new_options ? kKeyRanges : kScripts;
}

// The walk below kKeyRanges, for whose steps logged scripts have paid: the keys with this prefix.
// Those before `start` are mostly left out.
void walk_prefix(Keyspace& keys, std::string_view prefix, std::string_view start,
                 const storage::View::Visit& visit) {
  // The keys of other databases lie among those that begin with a zero byte.
  if (start <= prefix || start.front() == '\0')
    return keys.keys().for_each(keys.database(), prefix, visit);
  const std::string stored_prefix(keys.keys().stored_name(qualify(keys.database(), prefix)));
  const std::string stored_start(keys.keys().stored_name(qualify(keys.database(), start)));
  keys.view().for_each_from(stored_start,
                            [&](std::string_view name, const storage::Record& record) {
                              return name.starts_with(stored_prefix) &&
                                     visit(keys.keys().databases().split(name).key, record);
                            });
}

void fetchall(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr uint64_t kStepsEach = 150;
  const bool has_ranges = keys.feature_level().has_key_ranges();
  const std::optional<FetchPage> page =
      parse_fetch_page(args.subspan(2), keys.script().messages != nullptr, has_ranges);
  if (!page) return reply.error(errors::kSyntax);
  const std::optional<KeySelection> selection =
      has_ranges ? parse_selection(args[1], reply) : KeySelection::of_glob(args[1]);
  if (!selection) return;
  const acl::User* user = keys.script().user;
  const CommandSpec& row = key_discovery_commands().front();
  const acl::Patterns readable =
      user != nullptr ? acl::keys_allowed_with(*user, row, acl::kMayRead, keys.database())
                      : acl::Patterns{true, {}};
  FetchedKeys fetched(keys, reply, *page);
  const auto visit = [&](std::string_view key, const storage::Record& record) {
    if (!keys.spend(kStepsEach + key.size() * (1 + readable.some.size()))) return false;
    const bool wanted = (!page->after || key > *page->after) && !keys.due(record.header) &&
                        selection->matches(key) && readable.allow(key, acl::kMayRead);
    return !wanted || fetched.add(key, record);
  };
  if (has_ranges) {
    for_each_within(keys, selection->bounds(), page->after, visit);
  } else {
    walk_prefix(keys, selection->bounds().from, page->after.value_or(""), visit);
  }
  fetched.finish();
}

// Nobody is told, so the deadline only moves later: what a watcher knows stays a lower bound.
void renew(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto deadline =
      parse_deadline(args[3], TimeUnit::kMilliseconds, TimeBase::kNow, keys.now(), "renew", reply);
  if (!deadline) return;
  const std::optional<StringValue> value = open_string(keys, args[1], reply);
  if (!value) return;
  if (!string_equals(keys, *value, args[2])) return reply.integer(0);
  storage::KeyHeader header = *value->header();
  if (header.deadline != 0 && header.deadline < *deadline) {
    header.deadline = *deadline;
    keys.keys().put_header(args[1], header);
  }
  reply.integer(1);
}

constexpr CommandSpec kKeyDiscoveryRows[] = {
    // Not in transactions, because their log entries do not say which keys the user may read.
    {.name = "fetchall",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagNoMulti,
     .group = "generic",
     .categories = "@read",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys in the range, or with the pattern's prefix",
     .summary = "Gives the keys of a range or pattern, with their values and ids",
     .syntax = "pattern [AFTER name] [COUNT count] [MAXBYTES bytes] [MAXVALUE bytes] [NOVALUES] "
               "[WITHCREATED]",
     .handler = Read{fetchall},
     .level = kScripts,
     .level_for = level_of_fetchall,
     .role = Role::kListing},
    {.name = "fetch",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kAllKeys,
     .group = "generic",
     .categories = "@read",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys and their elements",
     .summary = "Gives keys with their values and ids",
     .syntax = "key [key ...]",
     .handler = Read{fetch},
     .level = kScripts},
    {.name = "renew",
     .arity = 4,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Lets a key live longer if it holds the string given, without an event",
     .syntax = "key value milliseconds",
     .handler = Write{renew},
     .level = kScripts},
};

}  // namespace

std::span<const CommandSpec> key_discovery_commands() {
  return kKeyDiscoveryRows;
}

}  // namespace kvorum::command
