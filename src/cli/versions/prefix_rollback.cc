#include "cli/versions/prefix_rollback.h"

#include "cli/printing.h"
#include "cli/subcommands.h"
#include "cli/versions/history.h"
#include "cli/versions/key_creation.h"

namespace kvorum::cli {

namespace {

using client::Expected;

constexpr int kRollbackConflictsMax = 50;
constexpr size_t kLeftOutShownMax = 5;
constexpr size_t kFailuresShownMax = 20;
// A longer list of commands is followed by their counts.
constexpr size_t kSurveyableCommandsMax = 20;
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

struct RollbackTally {
  // Clears a command that has changed nothing.
  void add(client::Request& command, const resp::Value& reply) {
    if (has_met_key(command, reply)) {
      ++overtaken;
      command.clear();
    } else if (reply.is_error() && ++failed <= kFailuresShownMax) {
      report(refused_command(command, reply).value().message);
    }
  }

  size_t overtaken = 0;  // missing keys that a client has written first
  size_t failed = 0;
};

Status send_creations(client::Remote& client, RollbackPlan& plan, Millis timeout,
                      RollbackTally& tally) {
  const auto take = [&](size_t i, const resp::Value& reply) -> Expected<void> {
    if (reply.is_error()) {
      const client::Error error = client::classify(reply.text);
      if (error.is_temporary() || error.kind == client::ErrorKind::kOutOfSpace) {
        return own_failure(reply.text);
      }
    }
    tally.add(plan.creations[i], reply);
    return {};
  };
  const Expected<void> sent = call_each(client, plan.creations, timeout, take);
  if (sent) return ok();
  return fail("{}; some keys may still be missing: run the command again", sent.error().message);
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
  const bool lists = rollback.lists || rollback.dry_run;
  for (const auto* commands : {&plan.commands, &plan.creations}) {
    for (const client::Request& command : *commands) {
      if (!lists || command.empty()) continue;
      if (Status printed = print_line(shown_command(command)); !printed) return printed;
    }
  }
  if (plan.keys > 0 && !rollback.only_missing &&
      (!lists || plan.commands.size() > kSurveyableCommandsMax)) {
    report(fmt::format("{} created, {} changed, {} deleted", plan.created,
                       plan.keys - plan.created - plan.deleted, plan.deleted));
  }
  report_left_out(plan.left_out, rollback.dry_run);
  if (!plan.advice.empty()) report(plan.advice);
  if (plan.keys == 0 && rollback.prefix.ends_with('*'))
    report("a prefix is no pattern: leave out the *");
  const std::string place =
      rollback.prefix.empty() && !rollback.only_key
          ? fmt::format("of database {}", rollback.database)
          : (rollback.only_key ? "named " : "under ") + printable(rollback.prefix);
  return print_line(fmt::format("{} {} {}{} {} to {}",
                                rollback.dry_run ? "would restore" : "restored", plan.keys,
                                rollback.only_missing ? "missing " : "",
                                plan.keys == 1 ? "key" : "keys", place, rollback.moment));
}

// `replies` are those of EXEC.
Status finish_rollback(client::Remote& client, const PrefixRollback& rollback, RollbackPlan& plan,
                       const std::vector<resp::Value>& replies) {
  RollbackTally tally;
  for (size_t i = 0; i < plan.commands.size() && plan.conditions.size() + i < replies.size(); ++i) {
    tally.add(plan.commands[i], replies[plan.conditions.size() + i]);
  }
  if (Status sent = send_creations(client, plan, rollback.patience, tally); !sent) return sent;
  if (tally.failed > 0) {
    return fail("{} of the rollback's commands have failed, and the others were executed",
                tally.failed);
  }
  if (tally.overtaken > 0) {
    report(fmt::format("{} of the missing keys were written meanwhile, and stay", tally.overtaken));
  }
  plan.keys -= tally.overtaken;
  return print_plan(plan, rollback);
}

}  // namespace

Status roll_back_prefix(client::Remote& client, const PrefixRollback& rollback,
                        const RollbackPlanner& planner) {
  std::optional<Deadline> given_up_at;
  for (int conflicts = 0; conflicts < kRollbackConflictsMax;) {
    Expected<std::optional<RollbackPlan>> plan = planner();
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
    if (replies) return finish_rollback(client, rollback, **plan, replies->elements);
    const client::Error& error = replies.error();
    // Not sent again, because that could overwrite what somebody has written after the first one.
    if (queued && error.written != client::Written::kNothing) {
      return fail("{}; {}", error.message,
                  rollback.only_missing ? "some keys may still be missing: run the command again"
                                        : "all keys were restored or none: --dry-run shows which");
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
