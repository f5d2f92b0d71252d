#include "node/recovery/takeover.h"

#include <algorithm>
#include <future>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::server {

namespace {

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

TakeoverReport takeover_report(const Standing& best, const TakeoverPlan& plan) {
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
  };
}

}  // namespace

Takeover::Takeover(Context context) : context_(std::move(context)) {
  thread_.host(*this);
}

void Takeover::stop() {
  stopping_.store(true);
  thread_.stop();
}

bool Takeover::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (const Command& command : inbox_) {
    if (!stopping_.load()) command.done(carry_out(command.confirmed));
  }
  inbox_.clear();
  return true;
}

Result<std::string> Takeover::ask(raft::NodeId member, const std::vector<std::string>& words) {
  if (member != context_.folder.node()) {
    auto answered = context_.asker.ask(raft::find_member(surveyed_, member)->peer_address, words);
    if (!answered) return fail("{}", answered.error().message);
    return std::move(*answered);
  }
  const auto answer = std::make_shared<std::promise<Result<std::string>>>();
  std::future<Result<std::string>> answered = answer->get_future();
  context_.own_answers.post(words, [answer](bool agreed, const std::string& text) {
    answer->set_value(agreed ? Result<std::string>(text) : fail("{}", text));
  });
  return answered.get();
}

// Asks all members at once, and then those that only a more advanced one knows of.
std::vector<Standing> Takeover::survey() {
  const std::optional<Standing> own =
      Standing::decode(ask(context_.folder.node(), {"standing"}).value_or(""));
  if (!own) return {};
  std::vector<Standing> standings{*own};
  surveyed_ = {{own->node, "", ""}};
  for (std::vector<raft::Member> members = context_.addresses.links();;) {
    std::vector<std::pair<raft::NodeId, std::future<Answered<std::string>>>> asked;
    for (const raft::Member& member : members) {
      if (member.peer_address.empty() || raft::find_member(surveyed_, member.id) != nullptr)
        continue;
      surveyed_.push_back(member);
      asked.emplace_back(member.id,
                         std::async(std::launch::async, [this, address = member.peer_address] {
                           return context_.asker.ask(address, {"standing"});
                         }));
    }
    if (asked.empty()) return standings;
    for (auto& [id, answer] : asked) {
      std::optional<Standing> standing = Standing::decode(answer.get().value_or(""));
      if (!standing || standing->node != id) continue;
      standings.push_back(std::move(*standing));
    }
    const Standing* best = most_advanced(standings, context_.site);
    if (best != nullptr) members = best->configuration.members;
  }
}

Result<TakeoverReport> Takeover::carry_out(bool confirmed) {
  const std::vector<Standing> standings = survey();
  const Result<TakeoverPlan> plan = plan_takeover(standings, context_.site);
  if (!plan) return tl::unexpected(plan.error());
  TakeoverReport report = takeover_report(*most_advanced(standings, context_.site), *plan);
  if (!confirmed) return report;
  // In the order of their ids, so that one of two concurrent commands gets all promises.
  for (const raft::NodeId member : plan->kept) {
    if (const auto promised = ask(member, {"promise", plan->text()}); !promised) {
      return fail("TRYAGAIN the takeover has not begun: {}", promised.error().message);
    }
  }
  log_warning("takeover: node {} goes on with the members {}", plan->leader,
              fmt::join(plan->kept, ", "));
  if (const auto begun = ask(plan->leader, {"take-over", plan->text()}); !begun) {
    const std::string& why = begun.error().message;
    if (why.starts_with("ERR")) return tl::unexpected(begun.error());
    return fail("UNCERTAIN node {} may be taking over, see RAFT STATUS: {}", plan->leader, why);
  }
  return report;
}

}  // namespace kvorum::server
