#include "identity/takeover.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::identity {

namespace {

// Twice as long as the machine of a dead leader resends without an answer (peer::NetworkOptions).
constexpr std::chrono::seconds kMessagesArriveWithin{10};

std::string described_members(const raft::Configuration& configuration,
                              const std::vector<raft::NodeId>& ids, bool among) {
  std::vector<std::string> lines;
  for (const raft::Member& member : configuration.members) {
    if (raft::contains(ids, member.id) != among) continue;
    lines.push_back(fmt::format("{} at {}{}", member.id, member.peer_address,
                                member.site.empty() ? "" : " in " + member.site));
  }
  return fmt::format("{}", fmt::join(lines, "\n"));
}

TakeoverReport takeover_report(const Standing& best, const TakeoverPlan& plan,
                               const std::vector<raft::NodeId>& awaited) {
  const raft::Configuration after = after_takeover(best.configuration, plan);
  const bool moves = raft::find_member(after.members, plan.leader)->site != plan.site &&
                     std::ranges::count(after.members, plan.site, &raft::Member::site) >= 3;
  return {
      {"leader", fmt::format("{}", plan.leader)},
      {"begun", best.restarts ? "yes" : "no"},
      {"voters", described_members(after, after.voters, true)},
      {"replicas", described_members(after, after.voters, false)},
      {"then_move_to", moves ? plan.site : ""},
      {"last_id", best.applied_id.to_string()},
      {"later_entries", std::to_string(best.last.index.value() - best.applied.value())},
      {"last_time_ms", std::to_string(best.last_stamp)},
      {"given_up", described_members(best.configuration, plan.kept, false)},
      {"warning",
       "Writes that were acknowledged later are lost. Make sure that the members that are given up "
       "are down: if they run, they may go on serving clients until they meet the new cluster"},
      {"plan", plan.id()},
      {"awaited", fmt::format("{}", fmt::join(awaited, ","))},
  };
}

}  // namespace

void Takeover::request(Ticket ticket, TakeoverRequest request) {
  commands_.push_back({ticket, std::move(request), context_.facts().wall_ms});
  if (commands_.size() == 1) begin();
}

void Takeover::begin() {
  current().asked_at = context_.running_for();
  current().standings = {promises_.standing()};
  current().found_at[context_.self()] = "";
  survey(context_.book.links());
}

void Takeover::end(Result<TakeoverReport> report) {
  context_.emit(Report{current().ticket, std::move(report)});
  commands_.pop_front();
  if (!commands_.empty()) begin();
}

// Asks all members at once, and then those that only a more advanced one knows of.
void Takeover::survey(const std::vector<raft::Member>& members) {
  std::vector<std::pair<std::string, Words>> questions;
  for (const raft::Member& member : members) {
    if (member.peer_address.empty() || current().found_at.contains(member.id)) continue;
    current().expected.push_back(member);
    if (current().answers.try_emplace(member.peer_address).second) {
      questions.push_back({member.peer_address, {"standing"}});
    }
  }
  context_.ask_all(questions, [this, questions](const std::vector<Answer>& answers) {
    for (size_t i = 0; i < answers.size(); ++i) current().answers[questions[i].first] = answers[i];
    const size_t known = current().standings.size();
    take_standings();
    const Standing* best = most_advanced(current().standings, context_.options.self.site);
    if (best != nullptr && current().standings.size() > known) {
      return survey(best->configuration.members);
    }
    if (Status planned = make_plan(); !planned) return end(tl::unexpected(planned.error()));
    current().request.confirmed ? collect_promise(0) : end(current().report);
  });
}

// Members may have swapped their addresses, so an answer counts for whoever has given it.
void Takeover::take_standings() {
  Command& command = current();
  for (const auto& [address, answer] : command.answers) {
    std::optional<Standing> standing = Standing::decode(answer.value_or(""));
    if (!standing) continue;
    const bool ours = standing->cluster == context_.cluster() ||
                      raft::find_member(command.expected, standing->node) != nullptr;
    if (ours && command.found_at.emplace(standing->node, address).second) {
      command.standings.push_back(std::move(*standing));
    }
  }
}

// A member is gone if its address is silent, or leads to an empty node or to another node of this
// cluster. Behind any other answer, such as the refusal of a secret, it may be serving clients.
Status Takeover::check_answers() {
  using Kind = QuestionError::Kind;
  const Command& command = current();
  for (const raft::Member& member : command.expected) {
    if (command.found_at.contains(member.id)) continue;
    if (raft::contains(command.request.give_up, member.id)) continue;
    const Answer& answer = command.answers.at(member.peer_address);
    if (has_failed_as(answer, Kind::kSilence) || has_failed_as(answer, Kind::kEmpty)) continue;
    const std::optional<Standing> other = Standing::decode(answer.value_or(""));
    if (other && command.found_at.contains(other->node)) continue;
    std::string what = answer ? "its answer is malformed" : answer.error().message;
    if (other) what = fmt::format("node {} of cluster {} is there", other->node, other->cluster);
    return fail(
        "ERR member {0} at {1} is not known to be down: {2}. Correct that, or stop what runs "
        "there. If you are sure that the member is gone, add --give-up {0} (GIVEUP {0})",
        member.id, member.peer_address, what);
  }
  return ok();
}

Status Takeover::make_plan() {
  Command& command = current();
  const TakeoverRequest& request = command.request;
  const std::string& site = context_.options.self.site;
  const std::optional<TakeoverRecord>& last = context_.lineage().takeover;
  if (last && is_stalled(command.standings, *last)) {
    for (Standing& standing : command.standings) standing.hears_leader = false;
  }
  Result<TakeoverPlan> plan = plan_takeover(command.standings, site);
  if (!plan) {
    deadlock_.reset();
    return tl::unexpected(plan.error());
  }
  if (Status down = check_answers(); !down) return down;
  std::vector<raft::NodeId> awaited = awaited_members(command.standings, *plan);
  std::erase_if(awaited, [&](raft::NodeId id) { return raft::contains(request.give_up, id); });
  command.report = takeover_report(*most_advanced(command.standings, site), *plan, awaited);
  command.plan = std::move(*plan);
  command.plan.decided_at = command.decided_at;
  promises_.previewed(command.plan);
  if (request.confirmed && !awaited.empty()) {
    return fail(
        "ERR the takeover would go without the data of node {0}, which may be the newest. Start "
        "it, or give it up with --give-up {1} (GIVEUP {2})",
        fmt::join(awaited, " and node "), fmt::join(awaited, ","), fmt::join(awaited, " "));
  }
  if (!request.plan.empty() && request.plan != command.plan.id()) {
    return fail(
        "ERR the plan is mistyped, or something has changed since the preview: look at a new one");
  }
  return request.confirmed ? check_deadlock_has_lasted() : ok();
}

// A late message of the lost leader could still let the voters elect another beside the takeover.
// Previews do not count, because only a confirmation says that the leader is down.
Status Takeover::check_deadlock_has_lasted() {
  const Command& command = current();
  if (!keeps_majority(command.standings, command.plan)) return ok();
  Deadlock found{{}, context_.running_for()};
  for (const Standing& standing : command.standings) found.log_ends[standing.node] = standing.last;
  if (!deadlock_ || deadlock_->log_ends != found.log_ends) deadlock_ = std::move(found);
  if (command.asked_at >= deadlock_->since + kMessagesArriveWithin) return ok();
  return fail("{}. If they have none in {} s, repeat the command on this node", kVotersMayElect,
              kMessagesArriveWithin.count());
}

void Takeover::tell(raft::NodeId member, std::string question, const Context::Next& next) {
  Words words{std::move(question), current().plan.text()};
  if (member == context_.self()) return promises_.answer(words, next);
  context_.ask(current().found_at.at(member), std::move(words), next);
}

// In the order of their ids, so that one of two concurrent commands gets all promises.
void Takeover::collect_promise(size_t place) {
  if (place == current().plan.kept.size()) return hand_to_leader();
  tell(current().plan.kept[place], "promise", [this, place](const Answer& promised) {
    if (promised) return collect_promise(place + 1);
    end(fail("TRYAGAIN the takeover has not begun: {}", promised.error().message));
  });
}

void Takeover::hand_to_leader() {
  const raft::NodeId leader = current().plan.leader;
  log_warning("takeover: node {} goes on with the members {}", leader,
              fmt::join(current().plan.kept, ", "));
  tell(leader, "take-over", [this, leader](const Answer& begun) {
    if (begun) return end(current().report);
    const QuestionError& why = begun.error();
    if (why.is_refusal()) return end(fail("{}", why.message));
    end(fail("UNCERTAIN node {} may be taking over, see RAFT STATUS: {}", leader, why.message));
  });
}

}  // namespace kvorum::identity
