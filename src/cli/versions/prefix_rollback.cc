#include "cli/versions/prefix_rollback.h"

#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

using client::Expected;

constexpr int kRollbackConflictsMax = 50;
constexpr size_t kLeftOutShownMax = 5;
constexpr Millis kRollbackRetryPause{100};

// Nothing is pipelined behind MULTI: if it were denied, the commands would run one by one.
Expected<void> queue_plan(client::Remote& client, const RollbackPlan& plan, Millis timeout) {
  if (const auto begun = client.call({"MULTI"}); !begun) return tl::unexpected(begun.error());
  const auto queue = [&](const std::vector<client::Request>& commands) {
    return call_each(client, commands, timeout, [&](size_t i, const resp::Value& reply) {
      return reply.is_error() ? refused_command(commands[i], reply) : Expected<void>();
    });
  };
  const Expected<void> guarded = queue(plan.conditions);
  return guarded ? queue(plan.commands) : guarded;
}

std::string shown_command(const client::Request& command) {
  constexpr size_t kPayloadPosition = 3;
  constexpr size_t kShownValueBytesMax = 4096;
  std::string line = command[0] + " " + printable(command[1]);
  for (size_t i = 2; i < command.size(); ++i) {
    const bool is_payload = command[0] == "RESTORE" && i == kPayloadPosition;
    const bool is_shown = !is_payload && command[i].size() <= kShownValueBytesMax;
    line += " " + (is_shown ? printable(command[i]) : fmt::format("({} bytes)", command[i].size()));
  }
  return line;
}

// `replies` are those of EXEC.
Status require_no_error(const RollbackPlan& plan, const std::vector<resp::Value>& replies) {
  size_t failed = 0;
  for (size_t i = 0; i < plan.commands.size() && plan.conditions.size() + i < replies.size(); ++i) {
    const resp::Value& reply = replies[plan.conditions.size() + i];
    if (!reply.is_error()) continue;
    report(refused_command(plan.commands[i], reply).value().message);
    ++failed;
  }
  return failed == 0
             ? ok()
             : fail("{} of the rollback's commands have failed, and the others were executed",
                    failed);
}

void report_left_out(const std::set<std::string>& keys, bool names_all) {
  if (keys.empty()) return;
  size_t shown = 0;
  for (const std::string& key : keys) {
    if (!names_all && shown == kLeftOutShownMax) break;
    report("left out: " + printable(key));
    ++shown;
  }
  report(fmt::format("{} {} left out because of machines and sessions that run or have ended{}",
                     keys.size(), keys.size() == 1 ? "change is" : "changes are",
                     shown < keys.size() ? "; --dry-run names them all" : ""));
}

Status print_plan(const RollbackPlan& plan, const PrefixRollback& rollback) {
  for (const client::Request& command : plan.commands) {
    if (Status printed = print_line(shown_command(command)); !printed) return printed;
  }
  report_left_out(plan.left_out, rollback.dry_run);
  if (!plan.advice.empty()) report(plan.advice);
  if (plan.keys == 0 && rollback.prefix.ends_with('*'))
    report("a prefix is no pattern: leave out the *");
  return print_line(
      fmt::format("{} {} {} {} {} to {}", rollback.dry_run ? "would restore" : "restored",
                  plan.keys, plan.keys == 1 ? "key" : "keys", rollback.only_key ? "named" : "under",
                  printable(rollback.prefix), rollback.moment));
}

}  // namespace

Status roll_back_prefix(client::Remote& client, const PrefixRollback& rollback,
                        const RollbackPlanner& planner) {
  std::optional<Deadline> given_up_at;
  for (int conflicts = 0; conflicts < kRollbackConflictsMax;) {
    const Expected<std::optional<RollbackPlan>> plan = planner();
    if (plan && !*plan) {
      ++conflicts;
      continue;
    }
    if (plan && rollback.dry_run) return print_plan(**plan, rollback);
    const Expected<void> queued =
        plan ? queue_plan(client, **plan, rollback.patience) : tl::unexpected(plan.error());
    const Expected<resp::Value> replies =
        queued ? client.call({"EXEC"}) : tl::unexpected(queued.error());
    if (replies && replies->is_null()) {
      ++conflicts;
      continue;
    }
    if (replies) {
      const Status executed = require_no_error(**plan, replies->elements);
      return executed ? print_plan(**plan, rollback) : executed;
    }
    const client::Error& error = replies.error();
    // Not sent again, because that could overwrite what somebody has written after the first one.
    if (queued && error.written != client::Written::kNothing) {
      return fail("{}; all keys were restored or none: --dry-run shows which", error.message);
    }
    if (!given_up_at) given_up_at = now() + rollback.patience;
    if (error.kind != client::ErrorKind::kNodeFailed || now() >= *given_up_at) {
      return fail("{}; nothing was changed", error.message);
    }
    client::wait_readable({}, now() + kRollbackRetryPause);
  }
  return fail(
      "the keys under {} keep changing: stop their writers, or use --keep; nothing was changed",
      printable(rollback.prefix));
}

}  // namespace kvorum::cli
