// What the files of list commands share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "command/families.h"
#include "state/collection/list.h"

namespace kvorum::command {

// The list at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<List> find_list(Keyspace& keys, std::string_view key, ReplyWriter& reply);
std::optional<ListEdit> open_list(Keyspace& keys, std::string_view key, ReplyWriter& reply);

// How many elements a write may pop at one side of a list that has any: up to `count`, within the
// SizeLimits. The reply has room for them. 0: an error reply was written.
uint64_t poppable(Keyspace& keys, std::string_view key, ListEdit& list, Side side, uint64_t count,
                  ReplyWriter& reply);

// Pops so many elements, and writes each to the reply.
void pop_into(ListEdit& list, Side side, uint64_t count, ReplyWriter& reply);

// Commands that others execute once they need not wait any longer.
void lmove(Keyspace& keys, Args args, ReplyWriter& reply);
void rpoplpush(Keyspace& keys, Args args, ReplyWriter& reply);
void lmpop(Keyspace& keys, Args args, ReplyWriter& reply);
bool check_lmove(Args args, ReplyWriter& reply);
bool check_lmpop(Args args, ReplyWriter& reply);
std::optional<HandledValue> handled_by_lmove(Args args);
std::optional<HandledValue> handled_by_lmpop(Args args);

}  // namespace kvorum::command
