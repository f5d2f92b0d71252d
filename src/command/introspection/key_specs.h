// Which arguments of a command are keys and how it uses them, in the words of COMMAND INFO.
#pragma once

#include <string_view>
#include <vector>

#include "command/spec.h"

namespace kvorum::command {

struct KeySpec {
  std::string_view flags;  // "RW access update"
  int first = 0;
  int last = 0;  // counted from `first`, or from the end if negative
  int step = 1;
  // If not empty: the keys follow this word, which is searched for from `first` on.
  std::string_view keyword = {};
  int limit = 0;  // one in `limit` of the remaining arguments is a key; 0: all are
  // The argument at `first` is the number of keys, which follow it. `last` does not apply.
  bool counted = false;
};

// In the order of the arguments.
std::vector<KeySpec> key_specs_of(const CommandSpec& spec);

// The keys of a call, and how it uses each of them.
struct FlaggedKey {
  std::string_view key;
  std::string_view flags;
};
std::vector<FlaggedKey> flagged_keys_of(const CommandSpec& spec, Args args);

}  // namespace kvorum::command
