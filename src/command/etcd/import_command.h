// RAFT IMPORT: the logged command through which administrators fill the MVCC database. It never
// returns a key or a value.
#pragma once

#include <string_view>

#include "command/spec.h"

namespace kvorum::command::mvcc {

inline constexpr std::string_view kImportCommand = "raft|import";

bool check_import(Args args, resp::ReplyWriter& reply);
void run_import(Keyspace& keys, Args args, resp::ReplyWriter& reply);

// Without kFlagWrite, because the category @write must not grant it. Without kFlagDenyOom, because
// it also frees a full disk; the meter refuses the steps that add.
inline constexpr CommandSpec kImportRow{
    .name = kImportCommand,
    .arity = -3,
    .flags = kFlagAdmin | kFlagNoScript | kFlagNoMulti | kFlagSkipMonitor | kFlagNoSlowlog,
    .group = "server",
    .since = "7.0.0",
    .complexity = "O(N) where N is the size of the step",
    .summary = "Import the keys of etcd's API",
    .syntax = "action [step]",
    .handler = Write{run_import},
    .check = check_import,
    .level = kEtcd};

}  // namespace kvorum::command::mvcc
