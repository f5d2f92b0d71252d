// Commands that work at the ends of lists.
#include <algorithm>
#include <string>

#include "command/types/arguments.h"
#include "command/types/list_common.h"
#include "state/database.h"

namespace kvorum::command {

using storage::Record;

std::optional<List> find_list(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(key);
  if (!check_type(record, ValueType::kList, reply)) return std::nullopt;
  return std::optional<List>(std::in_place, keys, record ? record->value : std::string_view());
}

std::optional<ListEdit> open_list(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(key);
  if (!check_type(record, ValueType::kList, reply)) return std::nullopt;
  return std::optional<ListEdit>(std::in_place, keys, key, record);
}

uint64_t poppable(Keyspace& keys, std::string_view key, ListEdit& list, Side side, uint64_t count,
                  ReplyWriter& reply) {
  const SizeLimits limits = keys.size_limits();
  const List::Outermost found =
      list.outermost_within(side, std::min(count, limits.popped_max), limits.popped_list_bytes_max);
  return may_return(keys, key.size() + found.reply_bytes, reply, found.elements) ? found.elements
                                                                                 : 0;
}

void pop_into(ListEdit& list, Side side, uint64_t count, ReplyWriter& reply) {
  list.pop(side, count, [&reply](std::string_view element) { reply.bulk(element); });
}

namespace {

// nullopt: an error reply was written.
std::optional<Side> parse_side(std::string_view text, ReplyWriter& reply) {
  if (is_word(text, "left")) return Side::kLeft;
  if (is_word(text, "right")) return Side::kRight;
  return refuse_call(errors::kSyntax, reply);
}

enum class IfNoList : uint8_t { kCreate, kDoNothing };

template <Side side, IfNoList policy>
void push(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  if (list->count() == 0 && policy == IfNoList::kDoNothing) return reply.integer(0);
  for (std::string_view element : args.subspan(2)) list->push(side, element);
  list->finish();
  reply.integer(static_cast<int64_t>(list->count()));
}

// The count of LPOP and RPOP. nullopt: an error reply was written.
std::optional<uint64_t> parse_pop_count(Args args, Side side, ReplyWriter& reply) {
  if (args.size() <= 3) return parse_popped(args, reply);
  write_wrong_arity(side == Side::kLeft ? "lpop" : "rpop", reply);
  return std::nullopt;
}

template <Side side>
void pop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> count = parse_pop_count(args, side, reply);
  if (!count) return;
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  const bool several = args.size() > 2;
  if (list->count() == 0) return several ? reply.null_array() : reply.null();
  if (*count == 0) return reply.array(0);
  const uint64_t elements = poppable(keys, args[1], *list, side, *count, reply);
  if (elements == 0) return;
  if (several) reply.array(elements);
  pop_into(*list, side, elements, reply);
  list->finish();
}

std::optional<HandledValue> popped(Args args) {
  const std::optional<int64_t> count = args.size() > 2 ? parse_integer(args[2]) : 1;
  return HandledValue{.key = args[1], .elements_max = static_cast<uint64_t>(count.value_or(0))};
}

// As in Redis, the element first arrives at its target and then leaves its source.
void move_element(Keyspace& keys, Args args, Side from, Side to, ReplyWriter& reply) {
  std::optional<ListEdit> source = open_list(keys, args[1], reply);
  if (!source) return;
  if (source->count() == 0) return reply.null();
  const std::string element = source->at_end(from);
  if (!may_return(keys, element.size(), reply)) return;
  if (args[1] == args[2]) {
    source->push(to, element);
  } else {
    std::optional<ListEdit> target = open_list(keys, args[2], reply);
    if (!target) return;
    target->push(to, element);
    target->finish();
  }
  pop_into(*source, from, 1, reply);
  source->finish();
}

}  // namespace

bool check_lmove(Args args, ReplyWriter& reply) {
  return parse_side(args[3], reply) && parse_side(args[4], reply);
}

void lmove(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Side> from = parse_side(args[3], reply);
  if (!from) return;
  const std::optional<Side> to = parse_side(args[4], reply);
  if (to) move_element(keys, args, *from, *to, reply);
}

void rpoplpush(Keyspace& keys, Args args, ReplyWriter& reply) {
  move_element(keys, args, Side::kRight, Side::kLeft, reply);
}

std::optional<HandledValue> handled_by_lmove(Args args) {
  return HandledValue{.key = args[1], .elements_max = 1};
}

bool check_lmpop(Args args, ReplyWriter& reply) {
  return parse_mpop(args, "left", "right", reply).has_value();
}

void lmpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<PopFromFirst> pop = parse_mpop(args, "left", "right", reply);
  if (!pop) return;
  const Side side = pop->from_back ? Side::kRight : Side::kLeft;
  for (std::string_view key : pop->keys) {
    std::optional<ListEdit> list = open_list(keys, key, reply);
    if (!list) return;
    if (list->count() == 0) continue;
    const uint64_t elements = poppable(keys, key, *list, side, pop->count, reply);
    if (elements == 0) return;
    reply.array(2);
    reply.bulk(shown_key(key));
    reply.array(elements);
    pop_into(*list, side, elements, reply);
    return list->finish();
  }
  reply.null_array();
}

std::optional<HandledValue> handled_by_lmpop(Args args) {
  return handled_by_mpop(args, "left", "right");
}

namespace {

uint64_t pushed_to_list(Args args) {
  return args.size() - 2;
}

constexpr CommandSpec push_row(std::string_view name, std::string_view since,
                               std::string_view summary, void (*run)(Keyspace&, Args, ReplyWriter&),
                               uint64_t (*pushes)(Args) = nullptr) {
  return {.name = name,
          .arity = -3,
          .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
          .keys = kOneKey,
          .key_flags = "RW insert",
          .group = "list",
          .since = since,
          .complexity = "O(N) where N is the number of elements",
          .summary = summary,
          .syntax = "key element [element ...]",
          .handler = Write{.run = run, .pushes = pushes},
          .level = kDataTypes};
}

constexpr CommandSpec pop_row(std::string_view name, std::string_view summary,
                              void (*run)(Keyspace&, Args, ReplyWriter&), Check check) {
  return {.name = name,
          .arity = -2,
          .flags = kFlagWrite | kFlagFast | kFlagPops,
          .keys = kOneKey,
          .key_flags = "RW access delete",
          .group = "list",
          .since = "1.0.0",
          .complexity = "O(N) where N is the number of elements returned",
          .summary = summary,
          .syntax = "key [count]",
          .handler = Write{run, popped},
          .check = check,
          .level = kDataTypes};
}

constexpr CommandSpec kListEndsRows[] = {
    push_row("lpush", "1.0.0", "Adds elements at the left end of a list",
             push<Side::kLeft, IfNoList::kCreate>, pushed_to_list),
    push_row("rpush", "1.0.0", "Adds elements at the right end of a list",
             push<Side::kRight, IfNoList::kCreate>, pushed_to_list),
    push_row("lpushx", "2.2.0", "Adds elements at the left end of a list that exists",
             push<Side::kLeft, IfNoList::kDoNothing>),
    push_row("rpushx", "2.2.0", "Adds elements at the right end of a list that exists",
             push<Side::kRight, IfNoList::kDoNothing>),
    pop_row("lpop", "Removes elements from the left end of a list and gives them", pop<Side::kLeft>,
            parses<parse_pop_count, Side::kLeft>),
    pop_row("rpop", "Removes elements from the right end of a list and gives them",
            pop<Side::kRight>, parses<parse_pop_count, Side::kRight>),
    {.name = "lmove",
     .arity = 5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;RW insert@2",
     .group = "list",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Moves an element from an end of a list to an end of another or the same list",
     .syntax = "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
     .handler = Write{lmove, handled_by_lmove},
     .check = check_lmove,
     .level = kDataTypes},
    {.name = "rpoplpush",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;RW insert@2",
     .group = "list",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Moves the last element of a list to the left end of another or the same list",
     .syntax = "source destination",
     .handler = Write{rpoplpush, handled_by_lmove},
     .level = kDataTypes},
    {.name = "lmpop",
     .arity = -4,
     .flags = kFlagWrite | kFlagMovableKeys | kFlagPops,
     .key_count_at = 1,
     .key_flags = "RW access delete",
     .group = "list",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of keys and M the number of elements returned",
     .summary = "Removes elements from the first list that has any, and gives them",
     .syntax = "numkeys:integer key [key ...] <LEFT | RIGHT> [COUNT count]",
     .handler = Write{lmpop, handled_by_lmpop},
     .check = check_lmpop,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> list_ends_commands() {
  return kListEndsRows;
}

}  // namespace kvorum::command
