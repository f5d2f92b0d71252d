// Riders: the reads that stand between the writes of a batch. They are not logged. Only the node
// that received them runs them, on its applier, each directly before the item that follows it.
// They change nothing that is replicated, so other members need not know of them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "command/command_times.h"
#include "command/spec.h"
#include "state/keyspace.h"

namespace kvorum::command {

inline constexpr std::string_view kRiderTooLong =
    "TRYAGAIN the replies to the reads between these writes take too much of "
    "server.max_pending_bytes; nothing was read, try again or read less at once";

// One command, or a transaction that only reads.
struct Rider {
  size_t before_item = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  bool transaction = false;
  bool touches = true;        // false after CLIENT NO-TOUCH
  size_t expected_bytes = 0;  // it has room for these, whatever other riders have taken
  std::shared_ptr<const acl::User> user = {};  // null if everything is allowed
  // Its commands are those of Riders::command() from `first` up to `end`.
  size_t first = 0;
  size_t end = 0;
};

class Riders {
 public:
  // Riders are added in the order of their items, each followed by its commands.
  void add(Rider rider);
  // `args` must be qualified and admissible.
  void add_command(const CommandSpec& spec, Args args);

  size_t size() const { return riders_.size(); }
  const Rider& operator[](size_t number) const { return riders_[number]; }
  // Replaces `args`.
  const CommandSpec& command(size_t number, std::vector<std::string_view>& args) const;

  WorkLimits work_limits;
  size_t reply_bytes_max = resp::ReplyWriter::kUnbounded;  // of all riders together

 private:
  struct Command {
    const CommandSpec* spec = nullptr;
    size_t begin = 0;  // in `words_`
  };

  std::vector<Rider> riders_;
  std::vector<Command> commands_;
  std::string words_;  // (count:varint bytes*)*
};

// The replies to the riders that have run so far.
struct RiderReplies {
  struct Reply {
    size_t end = 0;         // in `bytes`
    size_t elements = 0;    // the size of `element_ends` after it
    uint64_t revision = 0;  // that it saw
    uint64_t hits = 0;
    uint64_t misses = 0;
    Monotonic elapsed{0};
  };
  std::string bytes;
  std::vector<Reply> replies;
  std::vector<size_t> element_ends;                     // see ReplyBuffer
  std::vector<std::pair<size_t, ScriptTrace>> scripts;  // by rider, for those that ran any

  // Keeps the first `count` replies.
  void cut(size_t count);
};

class RiderRunner {
 public:
  // Runs the riders before `item` that have no reply yet. `applier` has reached `revision`.
  void run(const Riders& riders, size_t item, const Keyspace& applier, uint64_t revision,
           bool script_arguments, CommandTimes& times, RiderReplies& out);

 private:
  void run_commands(const Riders& riders, const Rider& rider, Keyspace& keys, RiderReplies& out);

  std::vector<std::string_view> args_;
  ScriptTrace trace_;
  uint64_t random_ = 0;
};

}  // namespace kvorum::command
