// ShortReads: reads keys on the client loop's own thread, as far as the budget of the turn allows,
// and passes what takes longer on to LongReads. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "base/splitmix64.h"
#include "server/client/dispatch/answers.h"
#include "server/client/dispatch/long_reads.h"
#include "server/reads/local_reader.h"
#include "server/watch/miss_notices.h"
#include "state/keyspace.h"

namespace kvorum::server {

inline constexpr std::string_view kTooManyLongReads =
    "TRYAGAIN too many reads of very many elements are waiting; nothing was read, try again or "
    "read less at once";

// Why a long read has no replies; empty if it has.
std::string_view refusal_of(const LongRead& read, const replica::NodeState& state);

class ShortReads {
 public:
  enum class Looked : uint8_t { kWhole, kViewLost, kTooLong };

  ShortReads(const LoopContext& context, LocalReader& reader, Answers& answers);

  // Calls `read(command::Keyspace&)`, perhaps several times (LocalReader::look). The keys that the
  // last call did not find are in misses().
  template <class Read>
  Looked read(const Session& session, const Read& read) {
    bool too_long = false;
    const bool whole = reader_.look([&](const command::DataView& view) {
      command::Keyspace keys(view, reader_.now(answers_.lap()), splitmix64(random_),
                             misses_.begin());
      set_limits(keys, session);
      too_long = !reader_.briefly([&] { read(keys); }) || keys.out_of_steps();
      budget_.count(keys);
    });
    return too_long ? Looked::kTooLong : whole ? Looked::kWhole : Looked::kViewLost;
  }
  MissNotices& misses() { return misses_; }
  // The last read saw everything up to this revision.
  uint64_t revision() const { return reader_.revision(); }
  // The same for the server's own needs: without a budget, and without noting misses. False if the
  // view was lost.
  template <class Read>
  [[nodiscard]] bool inspect(const Read& read) {
    return reader_.look([&](const command::DataView& view) {
      command::Keyspace keys(view, reader_.now(answers_.lap()), splitmix64(random_));
      read(keys);
    });
  }
  // A loop writes no longer replies than this itself.
  size_t reply_bytes_here() const;

  // The session runs nothing else until the read is back. False if too many others wait.
  bool pass_on(Session& session, std::unique_ptr<LongRead> read);

  // Whether reads have taken so long that other connections should be served first.
  bool has_read_enough() const { return budget_.empty(); }
  void finish_turn() { budget_.finish_turn(); }

 private:
  void set_limits(command::Keyspace& keys, const Session& session);

  const LoopContext& context_;
  LocalReader& reader_;
  Answers& answers_;
  MissNotices misses_;
  ReadBudget budget_;
  uint64_t random_;
};

}  // namespace kvorum::server
