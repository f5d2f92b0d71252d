#include "identity/promises.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"

namespace kvorum::identity {

namespace {

// A leader that runs has reached a restarted member by then.
constexpr std::chrono::seconds kLeaderShowsWithin{5};

}  // namespace

// A restart must not shorten a promise.
Promises::Promises(Context& context) : context_(context) {
  const std::optional<std::string_view> lines = without_checksum(context.stored.promise);
  if (!lines && !context.stored.promise.empty()) {
    log_warning(
        "{}/follows is damaged, and is ignored. If a takeover waits for this node, stop this node "
        "and repeat the takeover",
        context.options.folder);
  }
  NamedValues values = named_values(lines.value_or(""));
  const auto number = [&values](const char* name) {
    return parse_number<uint64_t>(values[name]).value_or(0);
  };
  if (number("leader") == 0 || values["cluster"] != context.cluster()) return;
  const std::chrono::seconds lasts = context.options.promise_lasts;
  promise_ = {raft::NodeId(number("leader")),
              {raft::Term(number("term")), raft::Index(number("index"))},
              lasts - std::clamp(context.stored.promise_age, {}, lasts),
              true};
}

void Promises::observed() {
  if (context_.facts().standing.hears_leader) leader_heard_ = context_.running_for();
}

void Promises::previewed(const TakeoverPlan& plan) {
  previewed_[plan.leader] = std::max(previewed_[plan.leader], plan.last);
}

Standing Promises::standing() const {
  Standing own = context_.facts().standing;
  own.cluster = context_.cluster();
  own.restarts = context_.phase == Context::Phase::kRestarting;
  own.previewed = previewed_;
  return own;
}

void Promises::answer(const Words& words, const Context::Next& done) {
  const std::optional<TakeoverPlan> plan = TakeoverPlan::parse(words[1]);
  const Status agreed = plan ? check(*plan) : fail("ERR the plan is malformed");
  if (!agreed) return done(answer_of(false, agreed.error().message));
  words[0] == "promise" ? promise(plan->leader, done) : lead(*plan, done);
}

Status Promises::check(const TakeoverPlan& plan) const {
  const raft::NodeId self = context_.self();
  const Facts& facts = context_.facts();
  // A member with damaged data leads no takeover, and cannot complete one that it has begun.
  const auto is_unfit = [&plan](raft::NodeId node) { return raft::contains(plan.unfit, node); };
  const bool stalled = !context_.is_established() && is_unfit(facts.leader);
  if (plan.cluster != context_.cluster() || (facts.standing.hears_leader && !stalled)) {
    return fail("ERR node {} has a leader by now", self);
  }
  if (context_.phase == Context::Phase::kStopping) return fail("ERR node {} is stopping", self);
  if (!context_.runs()) return fail("ERR node {} is following a takeover", self);
  const Monotonic now = context_.running_for();
  const auto seconds_until = [now](Monotonic end) {
    return (end - now) / std::chrono::seconds(1) + 1;
  };
  // The other members of a forming cluster look dead while they restart.
  if (!context_.is_established() && now < context_.options.promise_lasts) {
    return fail("ERR node {} is in a takeover that is under way. If that fails, wait {} s", self,
                seconds_until(context_.options.promise_lasts));
  }
  if (holds() && now < promise_->until && promise_->leader != plan.leader &&
      !is_unfit(promise_->leader)) {
    return fail("ERR node {} was chosen to take over. If it is gone too, wait {} s",
                promise_->leader, seconds_until(promise_->until));
  }
  if (plan.leader != self) return ok();
  if (facts.standing.applied == raft::Index()) return fail("ERR node {} has no data", self);
  if (facts.standing.has_wrong_state || facts.standing.last < plan.last) {
    return fail("ERR node {} no longer has the data that it was chosen for", self);
  }
  if (facts.clock_fits) return ok();
  return fail(
      "ERR the clock of node {} does not fit the data, and new ids are taken from it: correct it",
      self);
}

void Promises::promise(raft::NodeId leader, const Context::Next& done) {
  const raft::EntryId last = context_.facts().standing.last;
  promise_ = {leader, last, context_.running_for() + context_.options.promise_lasts, false};
  const std::string text = fmt::format("cluster {}\nleader {}\nterm {}\nindex {}\n",
                                       context_.cluster(), leader, last.term, last.index);
  context_.save(Save::File::kPromise, with_checksum(text),
                [this, done, number = ++promises_made_](const Answer& saved) {
                  if (!saved) return done(answer_of(false, "ERR " + saved.error().message));
                  if (number == promises_made_) promise_->durable = true;
                  done("OK");
                });
}

void Promises::lead(TakeoverPlan plan, const Context::Next& done) {
  if (plan.leader != context_.self()) {
    return done(answer_of(
        false, fmt::format("ERR node {} is not the one that was chosen", context_.self())));
  }
  if (plan.decided_at == 0) plan.decided_at = context_.facts().wall_ms;
  plan.former_begins_at = context_.lineage().takeover.value_or(TakeoverRecord{}).begins_at;
  context_.phase = Context::Phase::kRestarting;
  context_.save(Save::File::kPlan, plan.text(), [this, done](const Answer& saved) {
    context_.phase = Context::Phase::kRunning;
    if (!saved) return done(answer_of(false, "ERR " + saved.error().message));
    done("OK");
    context_.restart(std::nullopt);
  });
}

void Promises::invited(const Invitation& invitation) {
  if (!invitation.established) {
    if (!holds() || !promise_->durable || promise_->leader != invitation.takeover.founder) return;
    // After a long time, the takeover may have been abandoned for the former cluster.
    const Monotonic now = context_.running_for();
    if (now >= promise_->until && now < leader_heard_ + kLeaderShowsWithin) return;
  }
  Identity next = *context_.stored.identity;
  next.lineage = context_.lineage().descendant(invitation.cluster, invitation.decided_at);
  next.lineage.takeover = invitation.takeover;
  context_.restart(std::move(next));
}

}  // namespace kvorum::identity
