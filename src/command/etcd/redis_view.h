// What Redis clients see of the MVCC database in etcd.database: its current keys, as strings
// without a deadline.
#pragma once

#include <string_view>

#include "command/spec.h"

namespace kvorum::command::mvcc {

// The server puts this name in front of the client's command.
inline constexpr std::string_view kRedisView = "etcd.view";

// For every command that the view does not answer.
inline constexpr std::string_view kNotInView =
    "ERR this database shows etcd's keys, and only serves GET, MGET, EXISTS, STRLEN, TYPE, TTL, "
    "KEYS, SCAN and DBSIZE, without tracking; use the etcd port for everything else";

bool is_in_view(const CommandSpec& spec);
void read_view(Keyspace& keys, Args args, resp::ReplyWriter& reply);

}  // namespace kvorum::command::mvcc
