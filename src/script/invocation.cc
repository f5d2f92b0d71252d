#include "script/invocation.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "base/feature_level.h"
#include "base/splitmix64.h"
#include "command/acl/permissions.h"
#include "command/executable.h"
#include "command/executor.h"
#include "command/handled_value.h"
#include "command/qualified_command.h"
#include "command/shared/cache_commands.h"
#include "resp/quoting.h"
#include "script/callable.h"
#include "script/command_cost.h"
#include "script/script_time.h"
#include "state/database.h"
#include "state/meter.h"

namespace kvorum::script {
namespace {

using command::Args;
using command::CommandSpec;
using command::Keyspace;
using command::ScriptTrace;
using resp::ReplyWriter;

constexpr uint64_t kStepsPerSelector = 30;
// Beyond these, the trace only counts how often each command was called.
constexpr size_t kSingleCallsMax = 64;
constexpr size_t kTracedBytesMax = 8 << 20;
constexpr size_t kLogLinesMax = 100;
constexpr size_t kLogLineBytesMax = 1024;
// A reply of this size always has room.
constexpr uint64_t kAlwaysFits = 1024;

class CommandHost final : public Host {
 public:
  CommandHost(Keyspace& keys, const CostModel& cost_model, Args declared_keys, bool read_only)
      : keys_(keys),
        cost_model_(cost_model),
        trace_(keys.script().trace),
        declared_keys_(declared_keys),
        read_only_(read_only),
        weight_before_(keys.weight()) {
    uint64_t seed = keys.next_random() + keys.now();
    random = splitmix64(seed);
    if (!keys.feature_level().has_bounded_scripts()) keys.script().published_bytes = 0;
  }

  // What the script's commands remove and return gets room in this reply.
  void make_room_in(ReplyWriter& result) {
    result_ = &result;
    returned_before_ = keys_.returned_bytes();
  }

  Answer call(Args given, uint64_t steps_left) override {
    reply_.clear();
    const uint64_t reply_bytes_max = affordable_reply_bytes(steps_left);
    ReplyWriter reply(reply_, protocol, reply_bytes_max);
    const uint64_t steps =
        cost_model_.steps_per_call + given.size() * cost_model_.steps_per_call_argument;
    const CommandSpec* spec = find_row(given);
    if (const std::string error = refusal(spec, given); !error.empty()) {
      reply.error(error);
      return {reply_, steps};
    }
    if (is_write(*spec) && !keys_.in_write()) {
      if (trace_ != nullptr) {
        trace_->wants_to_write = true;
        trace_->denies_oom = has_flag(*spec, command::kFlagDenyOom);
      }
      return {.stop = true};
    }
    if (spec->name == "time" && keys_.in_write() && !std::exchange(has_time_, true)) {
      advance_script_time(keys_);
    }
    const Args args = qualified(*spec, given);
    const uint64_t work = cost_model_.thorough ? run_measured(*spec, args, steps_left, reply)
                                               : run_declared(*spec, args, steps_left, reply);
    const bool unaffordable =
        reply.incomplete() && reply_bytes_max < keys_.work_limits().script_bytes_max;
    if (keys_.out_of_steps() || unaffordable) return {.steps = steps_left + 1};
    note(*spec, args);
    if (result_ != nullptr)
      result_->reserve(keys_.returned_bytes() - returned_before_ + kAlwaysFits);
    return {reply_, steps + work, must_stop(reply)};
  }

  void release_reply() override { std::string().swap(reply_); }

  // Only a pattern with a star before its end has to search a whole name.
  uint64_t steps_to_check(Args args) const override {
    if (keys_.script().user == nullptr) return 0;
    uint64_t bytes = 0;
    for (std::string_view arg : args) bytes += arg.size();
    uint64_t steps = 0;
    for (const command::acl::Selector& selector : keys_.script().user->selectors) {
      steps += kStepsPerSelector + 4 * (selector.commands.size() + args.size());
      for (const auto* patterns : {&selector.keys.some, &selector.channels.some}) {
        for (const command::acl::Pattern& pattern : *patterns) {
          const bool searches = pattern.text.find('*') < pattern.text.size() - 1;
          steps += args.size() * (2 + pattern.text.size() / 4) + (searches ? bytes / 4 : 0);
        }
      }
    }
    return steps;
  }

  Permission permission(Args args) override {
    const CommandSpec* spec = find_row(args);
    if (spec == nullptr && is_forbidden(args[0])) {
      return keys_.script().user == nullptr ? Permission::kGranted : Permission::kDenied;
    }
    if (spec == nullptr || !callable_commands().refusal(spec, args).empty())
      return Permission::kUnknownCommand;
    return denial_of(*spec, args) ? Permission::kDenied : Permission::kGranted;
  }

  void log(ScriptTrace::LogLine::Level level, std::string_view text) override {
    if (trace_ == nullptr || trace_->log.size() >= kLogLinesMax) return;
    trace_->log.push_back({level, {}});
    resp::append_quoted(trace_->log.back().text, text.substr(0, kLogLineBytesMax));
  }

  // Why this host has stopped the script. Empty if it wants to write to a view.
  const std::string& stop_error() const { return stop_error_; }

  static std::string too_much_memory(const Keyspace& keys) {
    return fmt::format(
        "ERR the script needs more than {} bytes of memory, so it was stopped and has "
        "changed nothing: do less at once, or raise scripts.max_memory_bytes",
        keys.work_limits().script_bytes_max);
  }

 private:
  // An older member does not know the commands of a later level either.
  const CommandSpec* find_row(Args args) const {
    const CommandSpec* spec =
        command::is_qualified(args[0]) ? nullptr : callable_commands().find(args);
    const bool too_new = spec != nullptr && !kScripts.allows(spec->level) &&
                         !keys_.feature_level().allows(spec->level);
    return too_new ? nullptr : spec;
  }

  std::optional<command::acl::Denial> denial_of(const CommandSpec& spec, Args args) const {
    const command::acl::User* user = keys_.script().user;
    return user == nullptr ? std::nullopt
                           : command::acl::check(*user, callable_commands(), spec, args,
                                                 {keys_.database(), keys_.work_limits().databases});
  }

  std::string refusal(const CommandSpec* spec, Args args) const {
    if (spec == nullptr) {
      return is_forbidden(args[0]) ? "ERR This Redis command is not allowed from script"
                                   : "ERR Unknown Redis command called from script";
    }
    if (!callable_commands().refusal(spec, args).empty()) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if (const auto denial = denial_of(*spec, args)) {
      if (trace_ != nullptr && trace_->denials.size() < kLogLinesMax)
        trace_->denials.push_back(*denial);
      return "ERR ACL failure in script: " + denial->text(keys_.script().user->name);
    }
    if (read_only_ && is_write(*spec))
      return "ERR Write commands are not allowed from read-only scripts.";
    return {};
  }

  // Keys are found by their place, and in Lua equal strings have the same place.
  Args qualified(const CommandSpec& spec, Args args) {
    if (keys_.database() == 0 && std::ranges::none_of(args, command::is_qualified)) return args;
    copies_.assign(args.begin(), args.end());
    views_.assign(copies_.begin(), copies_.end());
    return qualified_.set(spec, views_, keys_.database());
  }

  // A longer reply could not be turned into Lua's values, so a client loop need not copy it.
  uint64_t affordable_reply_bytes(uint64_t steps_left) const {
    constexpr uint64_t kBytesPerStep = 16;
    const uint64_t limit = keys_.work_limits().script_bytes_max;
    const bool affordable = !cost_model_.thorough || steps_left >= limit / kBytesPerStep;
    return affordable ? limit : steps_left * kBytesPerStep;
  }

  bool within_limits(const CommandSpec& spec, Args args, ReplyWriter& reply) const {
    const command::ArgumentLimits limits{keys_.work_limits().key_bytes_max, keys_.value_bytes_max(),
                                         keys_.feature_level()};
    return command::within_limits(spec, args, limits, reply);
  }

  void run(const CommandSpec& spec, Args args, ReplyWriter& reply) {
    if (!is_write(spec)) return command::run_read(command::read_of(spec), keys_, args, reply);
    // As in Redis, a script that has written goes on.
    if (keys_.weight() == weight_before_ && command::adds_to_full_cache(keys_, spec, args)) {
      return reply.error(command::kCacheIsFull);
    }
    command::Meter* const meter = keys_.script().meter;
    if (meter != nullptr && has_flag(spec, command::kFlagWrite)) meter->begin_command(spec, true);
    std::get<command::Write>(spec.handler).run(keys_, args, reply);
  }

  // These two return the steps of the command's own work.
  uint64_t run_measured(const CommandSpec& spec, Args args, uint64_t steps_left,
                        ReplyWriter& reply) {
    keys_.allow(steps_left);
    if (!within_limits(spec, args, reply)) return 0;
    if ((spec.flags & command::kFlagPublishes) != 0) {
      keys_.script().published_bytes += command::kChangeOverhead + args[1].size() + args[2].size();
    }
    const CommandCost cost(keys_, spec, args, steps_left);
    run(spec, args, reply);
    return cost.steps();
  }

  uint64_t run_declared(const CommandSpec& spec, Args args, uint64_t steps_left,
                        ReplyWriter& reply) {
    constexpr uint64_t kWrittenBytesPerStep = 4;
    keys_.allow(steps_left);
    if (!within_limits(spec, args, reply)) return 0;
    const auto* write = std::get_if<command::Write>(&spec.handler);
    const uint64_t handled = write != nullptr ? command::handled_bytes(*write, keys_, args) : 0;
    const uint64_t weight = keys_.weight();
    const uint64_t changes = keys_.changes();
    run(spec, args, reply);
    const uint64_t of_events = (keys_.changes() - changes) * command::kChangeOverhead;
    const uint64_t written = std::max({handled, keys_.weight() - weight, of_events});
    return steps_left - keys_.steps_left() + written / kWrittenBytesPerStep;
  }

  // Whether the trace gets these arguments.
  bool traces_arguments(const CommandSpec& spec, Args args) {
    if (!trace_->with_arguments) return false;
    trace_->argument_bytes += sizeof(ScriptTrace::Call);
    for (std::string_view arg : args) trace_->argument_bytes += sizeof(std::string) + arg.size();
    if (trace_->argument_bytes <= kTracedBytesMax) return true;
    ++trace_->calls_without_arguments;
    trace_->lacks_reads |= has_flag(spec, command::kFlagReadOnly);
    return false;
  }

  void note(const CommandSpec& spec, Args args) {
    if (trace_ == nullptr) return;
    const bool failed = reply_.starts_with('-');
    const bool with_arguments = traces_arguments(spec, args);
    std::vector<ScriptTrace::Call>& calls = trace_->calls;
    for (size_t i = calls.size(); !with_arguments && i > kSingleCallsMax; --i) {
      ScriptTrace::Call& earlier = calls[i - 1];
      if (!earlier.args.empty()) break;
      if (earlier.spec != &spec || earlier.failed != failed) continue;
      ++earlier.times;
      return;
    }
    calls.push_back({&spec, failed, keys_.database(), keys_.changes(), {}});
    if (!with_arguments) return;
    calls.back().args.assign(args.begin(), args.end());
    if (declared_keys_.empty() || !has_flag(spec, command::kFlagReadOnly)) return;
    std::set<std::string_view> others(declared_keys_.begin(), declared_keys_.end());
    for (const std::string_view key : command::keys_of(spec, args)) others.erase(key);
    calls.back().declared_keys = std::vector<std::string>(others.begin(), others.end());
    declared_keys_ = {};
  }

  bool must_stop(const ReplyWriter& reply) {
    const uint64_t weight_max = command::kTransactionValuesMax * keys_.value_bytes_max();
    if (keys_.in_write() && keys_.failed()) {
      stop_error_ = "TRYAGAIN the store has failed";  // the entry is executed again
    } else if (!keys_.view().consistent()) {
      stop_error_ = command::kViewLost;  // the script runs again, so it must not catch this
    } else if (reply.incomplete() ||
               keys_.script().published_bytes > keys_.work_limits().script_bytes_max) {
      stop_error_ = too_much_memory(keys_);
    } else if (std::string_view(reply_).substr(1).starts_with(command::kNotReturned)) {
      stop_error_ = command::kNotReturned;
    } else if (!cost_model_.thorough && keys_.weight() - weight_before_ > weight_max) {
      stop_error_ = fmt::format(
          "ERR the script would write more than {} bytes, {} times storage.max_value_bytes, "
          "so it was stopped and has changed nothing: write less at once",
          weight_max, command::kTransactionValuesMax);
    }
    return !stop_error_.empty();
  }

  Keyspace& keys_;
  const CostModel& cost_model_;
  ScriptTrace* const trace_;
  Args declared_keys_;  // until the trace has them
  const bool read_only_;
  const uint64_t weight_before_;
  ReplyWriter* result_ = nullptr;
  uint64_t returned_before_ = 0;
  bool has_time_ = false;
  std::string reply_;
  std::string stop_error_;
  std::vector<std::string> copies_;
  std::vector<std::string_view> views_;
  command::QualifiedCommand qualified_;
};

// The reply may be all that is left of what a script has removed. So it arrives, or the script is
// rolled back. `counted`: what its commands have already been allowed to return.
void make_room_for_reply(Keyspace& keys, uint64_t bytes, uint64_t counted) {
  std::string unused;
  ReplyWriter refusal(unused, resp::Protocol::kResp2, 0);
  if (bytes > counted + kAlwaysFits && !command::may_return(keys, bytes - counted, refusal)) {
    keys.script().stop_error = command::kNotReturned;
  }
}

std::string stop_error_of(Keyspace& keys, Stop stopped, const CommandHost& host) {
  if (stopped == Stop::kByHost) return host.stop_error();
  if (stopped == Stop::kMemory) return CommandHost::too_much_memory(keys);
  if (stopped == Stop::kStarved) {
    return "OOM the system has no memory left for the script, which has changed nothing: try "
           "again, or raise the node's limits (ulimit -d, ulimit -v)";
  }
  return fmt::format(
      "ERR the script needs more than {} steps, so it was stopped and has changed nothing: "
      "do less at once, or raise scripts.max_steps",
      keys.work_limits().script_steps_max);
}

Interpreter::Outcome run_call(Keyspace& keys, const Interpreter::Call& call, uint64_t steps,
                              CommandHost& host, ReplyWriter& reply) {
  const uint64_t steps_of_reads = keys.steps_left();
  const Interpreter::Outcome outcome = Interpreter::of_this_thread().run(
      call, {steps, keys.work_limits().script_bytes_max, !keys.in_write()}, host, reply);
  keys.allow(steps_of_reads);
  if (ScriptTrace* trace = keys.script().trace) trace->steps += outcome.steps;
  return outcome;
}

// `amount` * `part` / `whole`, for a product that may not fit an integer.
uint64_t share_of(uint64_t amount, uint64_t part, uint64_t whole) {
  const double share = static_cast<double>(part) / static_cast<double>(whole);
  return static_cast<uint64_t>(std::min(share * static_cast<double>(amount), 0x1p62));
}

// One reply is limited by the script's memory alone. Many long ones in one entry share a limit.
size_t room_for_reply(Keyspace& keys, ReplyWriter& reply) {
  if (reply.buffer_bytes_max() == 0) return 0;
  const size_t used = reply.buffer().size();
  const size_t limit = keys.script().reply_bytes_max;
  return used <= limit / 2 ? ReplyWriter::kUnbounded : std::max<size_t>(limit, used + kAlwaysFits);
}

void invoke_as_write(Keyspace& keys, const Interpreter::Call& call, CommandHost& host,
                     ReplyWriter& reply) {
  keys.make_atomic();
  const uint64_t returned_before = keys.returned_bytes();
  ReplyWriter whole(reply.buffer(), reply.protocol(), room_for_reply(keys, reply));
  host.make_room_in(whole);
  const uint64_t max_steps = keys.work_limits().script_steps_max;
  const uint64_t limit = call.program.cost_model->meter_steps(max_steps);
  const auto outcome = run_call(keys, call, limit, host, whole);
  keys.script().steps +=
      limit == max_steps ? outcome.steps : share_of(max_steps, outcome.steps, limit);
  if (whole.incomplete()) reply.leave_out();
  if (outcome.stop == Stop::kNone) {
    make_room_for_reply(keys, outcome.reply_bytes, keys.returned_bytes() - returned_before);
  } else {
    keys.script().stop_error = stop_error_of(keys, outcome.stop, host);
  }
}

void invoke_as_read(Keyspace& keys, const Interpreter::Call& call, CommandHost& host,
                    ReplyWriter& reply) {
  if (keys.out_of_steps()) return reply.leave_out();
  const uint64_t limit = call.program.cost_model->meter_steps(keys.work_limits().script_steps_max);
  const size_t begin = reply.buffer().size();
  ReplyWriter result(reply.buffer(), reply.protocol(), reply.buffer_bytes_max());
  const auto outcome = run_call(keys, call, std::min(limit, keys.steps_left()), host, result);
  // If the allowance for reads has ended the script, one more step tells the caller so.
  const bool cut_short = outcome.stop == Stop::kSteps && outcome.steps < limit;
  if (!keys.spend(outcome.steps) || (cut_short && !keys.spend(1))) return reply.leave_out();
  if (outcome.stop != Stop::kNone) {
    reply.buffer().resize(begin);
    const std::string error = stop_error_of(keys, outcome.stop, host);
    if (!error.empty()) reply.error(error);
  } else if (result.incomplete() || reply.buffer().size() > reply.buffer_bytes_max()) {
    reply.leave_out();
  }
}

}  // namespace

const Program* compile_for(Keyspace& keys, ProgramKind kind, std::string_view digest,
                           std::string_view source, ReplyWriter& reply) {
  constexpr uint64_t kStepsPerByte = 4;
  Interpreter& interpreter = Interpreter::of_this_thread();
  const CostModel& cost_model = cost_model_at(keys.feature_level());
  if (const Program* known = interpreter.find(cost_model, kind, digest, source)) return known;
  if (!keys.in_write() && !keys.spend(source.size() * kStepsPerByte)) {
    reply.leave_out();
    return nullptr;
  }
  const Result<const Program*> program = interpreter.compile(cost_model, kind, digest, source);
  if (!program) reply.error(program.error().message);
  return program.value_or(nullptr);
}

void invoke(Keyspace& keys, const Interpreter::Call& call, bool read_only, ReplyWriter& reply) {
  const bool no_writes = has_no_writes(call.function.flags);
  if (read_only && call.function.flags && !no_writes) {
    return reply.error("ERR Can not execute a script with write flag using *_ro command.");
  }
  CommandHost host(keys, *call.program.cost_model, call.keys, read_only || no_writes);
  (keys.in_write() ? invoke_as_write : invoke_as_read)(keys, call, host, reply);
}

}  // namespace kvorum::script
