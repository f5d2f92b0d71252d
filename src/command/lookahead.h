// Lookahead: has the rows of a batch's next commands fetched from memory at once, not one after the
// other. It guesses them from the arguments, and a wrong guess does no harm.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "command/batch.h"
#include "command/riders.h"
#include "state/keyspace.h"

namespace kvorum::command {

class Lookahead {
 public:
  static constexpr size_t kItems = storage::View::kExpectedMax;

  // For the next items of `reader`. Most commands begin with their key.
  void expect_keys(BatchReader reader, Keyspace& keys);
  // For those of them that name a member of this key's collection, as those of a pipeline often do.
  void expect_members(BatchReader reader, Keyspace& keys, std::string_view key);

 private:
  // Null at the end, and for another kind of item.
  const BatchCommand* next_command(BatchReader& reader);

  BatchItem item_;  // a member so that its vectors keep their memory
};

// The same for the riders from `first` on. `args` is only a buffer.
void expect_keys_of(const Riders& riders, size_t first, Keyspace& keys,
                    std::vector<std::string_view>& args);

// The same for a client's pipeline. `input` has the requests that follow this call, which are
// likely to be of its kind.
void expect_similar_reads(Keyspace& keys, const CommandSpec& spec, Args args,
                          std::string_view input);

}  // namespace kvorum::command
