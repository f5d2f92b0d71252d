// CommandTable: all rows by name. The composition root builds it once. After that it is immutable,
// so every thread may read it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/feature_level.h"
#include "command/spec.h"

namespace kvorum::command {

class CommandTable {
 public:
  // The rows must outlive the table. Names are unique and at most kNameBytesMax long.
  void add(std::span<const CommandSpec> rows);

  // The row of a call, also if it has a subcommand; nullptr if there is none. Ignores case.
  const CommandSpec* find(Args args) const;
  // A row by its full name ("get", "client|id").
  const CommandSpec* find_name(std::string_view name) const;
  // The same, without the rows that Redis clients do not know.
  const CommandSpec* find_public(std::string_view name) const;
  // Top-level rows, sorted by name. subcommands() returns those of one container.
  std::vector<const CommandSpec*> rows() const;
  std::vector<const CommandSpec*> subcommands(const CommandSpec& container) const;
  // Both, in no particular order.
  std::vector<const CommandSpec*> all_rows() const;

  // The error, in Redis' words, if find() returned nullptr or the number of arguments is wrong
  // ("ERR unknown command …", "ERR wrong number of arguments for …"). Empty if the command may run.
  std::string refusal(const CommandSpec* spec, Args args) const;

  static constexpr size_t kNameBytesMax = 64;

 private:
  struct Entry {
    std::string_view name;  // points into a row; empty in a free slot
    const CommandSpec* spec = nullptr;
    bool has_subcommands = false;
  };
  // The slot that has the name, or the free one that it would get.
  size_t slot_of(std::string_view name) const;
  Entry& entry_for(std::string_view name);
  const Entry* lookup(std::string_view name) const;

  // Open addressing, because every request is looked up. No client can add a name.
  static constexpr unsigned kSlotBits = 11;
  std::vector<Entry> slots_{size_t{1} << kSlotBits};
  size_t names_ = 0;
};

// Redis' error for a name that is no command.
std::string unknown_command(Args args);

// The keys among the arguments of a call (COMMAND GETKEYS, access rules).
std::vector<std::string_view> keys_of(const CommandSpec& spec, Args args);

// The limits of a node's configuration on what clients may send. They are checked before a write is
// logged, never when it is applied, because nodes may be configured differently.
struct ArgumentLimits {
  uint64_t key_bytes_max = 64 << 10;
  uint64_t value_bytes_max = 8 << 20;
  FeatureLevel feature_level{};  // of the cluster; see SizeLimits::arguments_max
};

// The error message for a key that is too long.
std::string key_too_long(const ArgumentLimits& limits);

// True if the arguments are within the limits; otherwise writes the error reply. Their number must
// be right.
bool within_limits(const CommandSpec& spec, Args args, const ArgumentLimits& limits,
                   resp::ReplyWriter& reply);

// True if the call may run or be logged: it is within the limits and passes the row's check.
// Otherwise writes the error reply. A command that MULTI queues only has to be within the limits:
// as in Redis, other errors are among the replies of EXEC.
bool admissible(const CommandSpec& spec, Args args, const ArgumentLimits& limits,
                resp::ReplyWriter& reply);

}  // namespace kvorum::command
