// Commands that wait until a list has an element.
#include "command/types/blocking_common.h"
#include "command/types/list_common.h"
#include "state/database.h"

namespace kvorum::command {

namespace {

uint64_t elements_at(Keyspace& keys, Args, std::string_view key) {
  const std::optional<storage::Record> record = keys.find_stored(key, Keyspace::Miss::kQuiet);
  const bool is_list = record && record->header.type == ValueType::kList;
  return is_list ? List::summary_of(record->value).count : 0;
}

std::vector<std::string> unchanged(Args args, std::string_view) {
  return {args.begin(), args.end()};
}

constexpr Blocking kWaitsToPop = waits_to_pop(elements_at);
constexpr Blocking kWaitsToPopSeveral = waits_to_mpop(elements_at);
constexpr Blocking kWaitsToMove{
    .timeout = last_argument, .serves = elements_at, .only_first_key = true, .with_key = unchanged};

template <Side side>
void pop_first(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_last_timeout(args, reply)) return;
  for (std::string_view key : args.subspan(1, args.size() - 2)) {
    std::optional<ListEdit> list = open_list(keys, key, reply);
    if (!list) return;
    if (list->count() == 0) continue;
    if (poppable(keys, key, *list, side, 1, reply) == 0) return;
    reply.array(2);
    reply.bulk(shown_key(key));
    pop_into(*list, side, 1, reply);
    return list->finish();
  }
  reply.null_array();
}

bool check_blmove(Args args, ReplyWriter& reply) {
  return check_lmove(args.first(args.size() - 1), reply) && check_last_timeout(args, reply);
}
bool check_blmpop(Args args, ReplyWriter& reply) {
  return check_lmpop(args.subspan(1), reply) && parse_timeout(args[1], reply);
}

void blmove(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_blmove(args, reply)) lmove(keys, args.first(args.size() - 1), reply);
}
void brpoplpush(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_last_timeout(args, reply)) rpoplpush(keys, args.first(args.size() - 1), reply);
}
void blmpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_blmpop(args, reply)) lmpop(keys, args.subspan(1), reply);
}

std::optional<HandledValue> handled_by_blmpop(Args args) {
  return handled_by_lmpop(args.subspan(1));
}

constexpr CommandSpec kListBlockingRows[] = {
    {.name = "blpop",
     .arity = -3,
     .flags = kFlagWrite | kFlagNoScript | kFlagBlocking | kFlagPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .group = "list",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the first element of a list and gives it, once there is one",
     .syntax = "key [key ...] timeout:double",
     .handler = Write{pop_first<Side::kLeft>, handled_by_pop, &kWaitsToPop},
     .check = check_last_timeout,
     .level = kDataTypes},
    {.name = "brpop",
     .arity = -3,
     .flags = kFlagWrite | kFlagNoScript | kFlagBlocking | kFlagPops,
     .keys = {1, -2, 1},
     .key_flags = "RW access delete",
     .group = "list",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes the last element of a list and gives it, once there is one",
     .syntax = "key [key ...] timeout:double",
     .handler = Write{pop_first<Side::kRight>, handled_by_pop, &kWaitsToPop},
     .check = check_last_timeout,
     .level = kDataTypes},
    {.name = "blmove",
     .arity = 6,
     .flags = kFlagWrite | kFlagDenyOom | kFlagNoScript | kFlagBlocking | kFlagPops,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;RW insert@2",
     .group = "list",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Moves an element from an end of a list to another end, once there is one",
     .syntax = "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout:double",
     .handler = Write{blmove, handled_by_lmove, &kWaitsToMove},
     .check = check_blmove,
     .level = kDataTypes},
    {.name = "brpoplpush",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagNoScript | kFlagBlocking | kFlagPops,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;RW insert@2",
     .group = "list",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Moves the last element of a list to the left end of another, once there is one",
     .syntax = "source destination timeout:double",
     .handler = Write{brpoplpush, handled_by_lmove, &kWaitsToMove},
     .check = check_last_timeout,
     .level = kDataTypes},
    {.name = "blmpop",
     .arity = -5,
     .flags = kFlagWrite | kFlagBlocking | kFlagMovableKeys | kFlagPops,
     .key_count_at = 2,
     .key_flags = "RW access delete",
     .group = "list",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of keys and M the number of elements returned",
     .summary = "Removes elements from the first list that has any, once there is one",
     .syntax = "timeout:double numkeys:integer key [key ...] <LEFT | RIGHT> [COUNT count]",
     .handler = Write{blmpop, handled_by_blmpop, &kWaitsToPopSeveral},
     .check = check_blmpop,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> list_blocking_commands() {
  return kListBlockingRows;
}

}  // namespace kvorum::command
