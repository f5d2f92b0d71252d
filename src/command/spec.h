// CommandSpec: a row of the command table. It holds everything there is to know about a command:
// how its arguments are checked, where it runs, which keys it accesses, and its documentation.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/feature_level.h"
#include "resp/reply_writer.h"

namespace kvorum::server {
class ClientContext;  // what a local command may access; only src/server defines it
}

namespace kvorum::command {

class Keyspace;

// A command and its arguments: args[0] is the name as the client sent it.
using Args = std::span<const std::string_view>;

// A value that a write reads whole, returns or rewrites although its arguments may be short.
struct HandledValue {
  std::string_view key;
  uint64_t bytes_min = 0;  // counted even if the value is shorter now
  bool number = false;     // used in arithmetic, which takes time quadratic in its length
  // How many elements of a large collection are returned or copied, at most.
  uint64_t elements_max = 0;
  bool compared = false;       // a large collection is searched, element by element
  Args more_keys = {};         // their values are handled too
  bool only_smallest = false;  // no more than the smallest of all these values is
  bool all_chunks = false;     // a string with chunks is read completely, not only its head
  uint64_t padded_to = 0;      // like bytes_min, but only while strings have no chunks
  bool selected = false;       // only a range is, which is taken to be short since kAnySize
  FeatureLevel level{};        // below this feature level, nothing is handled
  bool returned = false;       // the reply is this string
};

// For a read that can wait until one of its keys has something for it (XREAD).
struct WaitingRead {
  // 0: indefinitely; nullopt: it does not wait.
  std::optional<uint64_t> (*timeout_ms)(Args args);
  // The same command for later. What refers to the present state (`$`) is replaced.
  std::vector<std::string> (*resumed)(Keyspace& keys, Args args);
  // Runs it. As in Redis, a key that got another type since then has nothing, and is no error.
  void (*run_later)(Keyspace& keys, Args args, resp::ReplyWriter& reply);
};

// Runs on a consistent view, on the client's own thread. Writes exactly one reply.
struct Read {
  void (*run)(Keyspace& keys, Args args, resp::ReplyWriter& reply);
  // Not null: `run` replies null if there is nothing, and outside of transactions the client waits.
  const WaitingRead* waiting = nullptr;
};
// For a write that waits until one of its keys has something for it (BLPOP).
struct Blocking {
  // The argument with the timeout in seconds.
  std::string_view (*timeout)(Args args);
  // How many such writes the key can serve now. 0 for a key of another type.
  uint64_t (*serves)(Keyspace& keys, Args args, std::string_view key);
  // The argument that this depends on besides the key. nullptr: there is none.
  std::string_view (*served_as)(Args args) = nullptr;
  // It waits for its first key, and only writes the others.
  bool only_first_key = false;
  // The same command for only one of its keys.
  std::vector<std::string> (*with_key)(Args args, std::string_view key);
  // For a command that only waits with an option. nullptr: it always waits.
  bool (*waits)(Args args) = nullptr;
  bool timeout_in_ms = false;  // and an integer that was checked before
  // It fails if a key does not exist, so it is tried even then.
  bool needs_keys = false;
  // The argument that makes it wait for something without an event, such as the passing of time.
  // Unless it is empty, `serves` depends on it and is called periodically.
  std::string_view (*polls_for)(Args args) = nullptr;
};

// Runs on every node when its log entry is applied. Time and ids come from `keys`, never from the
// machine. Writes exactly one reply.
struct Write {
  void (*run)(Keyspace& keys, Args args, resp::ReplyWriter& reply);
  // See handled_value.h. nullptr: it never handles one.
  std::optional<HandledValue> (*handles)(Args args) = nullptr;
  // Not null: `run` replies null if there is nothing, and outside of transactions the client waits.
  const Blocking* blocking = nullptr;
  // For a write that returns values which `handles` does not cover: about how many bytes it would
  // return now. Only the node that receives it uses this, to pace it. Replies arrive without it.
  uint64_t (*returns)(Keyspace& keys, Args args) = nullptr;
  // For a condition that names no key. Unless it holds before the first command of its transaction,
  // that is not executed, as if a watched key had changed.
  bool (*holds)(Keyspace& keys, Args args) = nullptr;
  // For a push: how many elements blocked clients can count on in its first key afterwards.
  uint64_t (*pushes)(Args args) = nullptr;
};
// Concerns the connection or this node; never logged. Replies through the context, now or later.
struct Local {
  void (*run)(server::ClientContext& client, Args args);
};
// A name that only has subcommands (CLIENT, CONFIG); these are rows named "client|id".
struct Container {};

// True if the arguments can be executed; otherwise writes the error reply. Runs before anything is
// logged, so that a malformed write never costs a log entry. `run` parses the arguments again,
// because the entry may come from a newer node that checks them differently.
using Check = bool (*)(Args args, resp::ReplyWriter& reply);

enum Flag : uint32_t {
  kFlagWrite = 1 << 0,
  kFlagReadOnly = 1 << 1,
  kFlagDenyOom = 1 << 2,
  kFlagAdmin = 1 << 3,
  kFlagPubSub = 1 << 4,
  kFlagNoScript = 1 << 5,
  kFlagBlocking = 1 << 6,
  kFlagLoading = 1 << 7,
  kFlagStale = 1 << 8,
  kFlagFast = 1 << 9,
  kFlagNoAuth = 1 << 10,
  kFlagNoMulti = 1 << 11,  // refused inside MULTI
  kFlagMovableKeys = 1 << 12,
  kFlagSkipMonitor = 1 << 13,
  kFlagNoSlowlog = 1 << 14,
  // Runs a script. If it is a write, its handler also runs on a view, up to the script's first
  // write.
  kFlagScript = 1 << 15,
  kFlagOnlyInLog = 1 << 16,  // clients neither see nor send it

  // COMMAND does not report the following.
  // Changes the login or the protocol, or does not have exactly one reply. So it only works on a
  // Redis connection.
  kFlagNeedsConnection = 1 << 17,
  kFlagSetsSession = 1 << 18,  // changes how the connection's later commands run
  kFlagPops = 1 << 19,         // removes or delivers values, which arrive only in its reply
  kFlagPublishes = 1 << 20,
  kFlagEtcd = 1 << 21,           // only the etcd port sees and sends it
  kFlagChangesShared = 1 << 22,  // client loops keep copies of what it changes, such as the users
  kFlagSelectsKeys = 1 << 23,    // a write that finds its keys when it runs
  kFlagMovesValues = 1 << 24,    // gives values other names: that of its first key, or all
  kFlagEditsString = 1 << 25,    // changes a part of a string, so only the chunks that it touches
};

// What a local command needs besides its connection and its node.
enum class Needs : uint8_t {
  kNothing,
  // It copies the data, so it waits for a linearizable read point, whatever the session's level. A
  // transaction that contains it waits too.
  kAllWrites,
  kLeader,  // it is passed on to the leader
};

// For a command that needs all writes only with some arguments.
struct Waiver {
  bool (*applies)(Args args);
  std::string_view advice;  // follows the error if there is no read point
};

// When the server's dispatch runs a local command.
struct LocalRules {
  Needs needs = Needs::kNothing;
  // It replies at once, and neither depends on the earlier commands of its connection having run,
  // nor changes how they are answered.
  bool independent = false;
  bool never_queued = false;      // it runs immediately, even between MULTI and EXEC
  bool while_subscribed = false;  // a RESP2 subscriber may send it
  // A node serves it before it has the cluster's keys and users. It must not show a key, a user, an
  // option or another client, or change anything but its own connection.
  bool while_joining = false;
  const Waiver* waiver = nullptr;
};

// For the few commands that the server's dispatch has rules of their own for.
enum class Role : uint8_t {
  kNone,
  kExec,
  kWatch,
  kSelect,
  kAuth,
  kHello,
  kSubscribe,
  kPatternSubscribe,
  kShardSubscribe,
  kUnsubscribe,  // of any kind
  kSetsOptions,
  kChangesUsers,
  kCountsKeys,
  kListing,   // returns the keys that the user may read, and a watch may continue it
  kArchive,   // reads the log for an archiver
  kTakeover,  // is made for a cluster without a leader
};

// The positions of the keys among the arguments, as COMMAND reports them. last < 0 counts from the
// end.
struct KeyRange {
  int first = 0;
  int last = 0;
  int step = 0;
};
inline constexpr KeyRange kOneKey{1, 1, 1};
inline constexpr KeyRange kTwoKeys{1, 2, 1};
inline constexpr KeyRange kAllKeys{1, -1, 1};

struct CommandSpec {
  std::string_view name = {};  // lower case; "container|subcommand" for subcommands
  int arity = 0;  // exact if positive, at least -arity if negative; includes the name(s)
  uint32_t flags = 0;
  KeyRange keys = {};
  // Instead of `keys`: the keys are the first half of the arguments after this word.
  std::string_view key_keyword = {};
  int key_keyword_from = 1;  // the first argument that may be this word
  // Besides `keys`: this argument is a number, and as many keys follow it. 0: there is none.
  // `keys.step` applies to them too.
  int key_count_at = 0;
  // How the keys are used, in the words of COMMAND GETKEYSANDFLAGS. "RW update" applies to all
  // keys; "RW access delete@1;OW update@2" to those that begin at the arguments with these numbers.
  // The last of these groups contains all remaining keys, the others one. "OW update@STORE:6" is
  // the key after the word STORE, which may be the argument 6 or a later one. Empty: "RO access",
  // or "RW access update" for a write.
  std::string_view key_flags = {};
  std::string_view group = {};  // "string", "generic", "connection", …
  // ACL categories, space separated, besides those that follow from `flags` (@read, @fast, …).
  // Empty: the one that belongs to `group`, if there is one. See categories.h.
  std::string_view categories = {};
  std::string_view since = {};
  std::string_view complexity = {};
  std::string_view summary = {};
  // The arguments in the notation of Redis' documentation: "key [EX seconds | PX milliseconds]".
  // The type of an argument follows from its name (syntax.h), or is given: "increment:double".
  std::string_view syntax = {};
  std::string_view tips = {};  // COMMAND INFO's hints to clients, space separated
  std::variant<Read, Write, Local, Container> handler;
  Check check = nullptr;
  // Finds the keys of a command with kFlagMovableKeys, which `keys` cannot describe.
  void (*find_keys)(Args args, std::vector<std::string_view>& keys) = nullptr;
  // The row for calls that name only one key. For a command that only writes with an option, so
  // that calls without it are not logged.
  std::string_view reading_row = {};
  // The feature level that the cluster must have reached (base/feature_level.h).
  FeatureLevel level{};
  // For a command with options that need a higher level: the level for these arguments.
  FeatureLevel (*level_for)(Args args) = nullptr;
  // By how much an argument may exceed the maximum size of a value.
  uint32_t value_frame_bytes = 0;
  Role role = Role::kNone;
  LocalRules rules = {};
};

// In front of the name of PUBLISH or SPUBLISH: the row that publishes when its entry is applied.
inline constexpr std::string_view kLoggedPrefix = "log";

// The feature level that the cluster must have reached for this call.
inline FeatureLevel level_of(const CommandSpec& spec, Args args) {
  return spec.level_for == nullptr ? spec.level : spec.level_for(args);
}
// Whether the row has any of these flags.
constexpr bool has_flag(const CommandSpec& spec, uint32_t flags) {
  return (spec.flags & flags) != 0;
}
// Whether Redis clients know of it.
constexpr bool is_public(const CommandSpec& spec) {
  return !has_flag(spec, kFlagOnlyInLog | kFlagEtcd);
}
constexpr bool runs_script(const CommandSpec& spec) {
  return has_flag(spec, kFlagScript);
}
// Whether its item of a batch must carry the permissions of its user.
constexpr bool checks_permissions_late(const CommandSpec& spec) {
  return has_flag(spec, kFlagScript | kFlagSelectsKeys);
}
constexpr bool is_pop(const CommandSpec& spec) {
  return has_flag(spec, kFlagPops);
}
// Whether its arguments may name watches besides channels.
constexpr bool may_watch(const CommandSpec& spec) {
  return spec.role == Role::kSubscribe || spec.role == Role::kPatternSubscribe;
}

constexpr bool subscribes(const CommandSpec& spec) {
  return may_watch(spec) || spec.role == Role::kShardSubscribe;
}

constexpr bool changes_subscriptions(const CommandSpec& spec) {
  return subscribes(spec) || spec.role == Role::kUnsubscribe;
}

constexpr bool edits_string(const CommandSpec& spec) {
  return has_flag(spec, kFlagEditsString);
}

// Such a command must not be sent on a connection that several callers share.
constexpr bool changes_connection(const CommandSpec& spec) {
  return has_flag(spec, kFlagNeedsConnection | kFlagSetsSession);
}
// Whether it runs when its log entry is applied.
constexpr bool is_write(const CommandSpec& spec) {
  return std::holds_alternative<Write>(spec.handler);
}
constexpr bool is_local(const CommandSpec& spec) {
  return std::holds_alternative<Local>(spec.handler);
}

}  // namespace kvorum::command
