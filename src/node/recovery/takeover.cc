#include "node/recovery/takeover.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "base/logger.h"
#include "base/replace_file.h"
#include "node/folder/cluster_id.h"
#include "node/recovery/force_new_cluster.h"
#include "raft/configuration.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kInvitationIs = "a takeover has made it a member of cluster ";
// Longer than the chosen node needs to restart, during which it looks dead.
constexpr std::chrono::seconds kPromiseLasts{120};

std::string described_members(const raft::Configuration& configuration, const TakeoverPlan& plan,
                              bool kept) {
  std::vector<std::string> lines;
  for (const raft::Member& member : configuration.members) {
    if (raft::contains(plan.kept, member.id) != kept) continue;
    lines.push_back(fmt::format("{} at {}{}", member.id, member.peer_address,
                                member.site.empty() ? "" : " in " + member.site));
  }
  return fmt::format("{}", fmt::join(lines, "\n"));
}

TakeoverReport takeover_report(const Standing& best, const TakeoverPlan& plan) {
  return {
      {"leader", fmt::format("{}", plan.leader)},
      {"site", plan.site},
      {"last_id", best.applied_id.to_string()},
      {"later_entries", std::to_string(best.last.index.value() - best.applied.value())},
      {"last_time_ms", std::to_string(best.last_stamp)},
      {"kept", described_members(best.configuration, plan, true)},
      {"given_up", described_members(best.configuration, plan, false)},
      {"warning",
       "Writes that were acknowledged later are lost. Make sure that the members that are given up "
       "are down: if they run, they may go on serving clients until they meet the new cluster"},
  };
}

}  // namespace

std::string Invitation::text() const {
  return fmt::format("{}{} ({})", kInvitationIs, cluster, lineage.text());
}

std::optional<Invitation> Invitation::parse(std::string_view text) {
  if (!text.starts_with(kInvitationIs)) return std::nullopt;
  text.remove_prefix(kInvitationIs.size());
  if (text.find(" (") != kClusterDigits) return std::nullopt;
  const std::optional<Lineage> lineage = Lineage::parse(text.substr(kClusterDigits + 2));
  if (!lineage) return std::nullopt;
  return Invitation{std::string(text.substr(0, kClusterDigits)), *lineage};
}

Takeover::Takeover(Context context) : context_(std::move(context)) {
  thread_.host(*this);
}

void Takeover::stop() {
  stopping_.store(true);
  thread_.stop();
}

bool Takeover::is_question(const std::vector<std::string>& words) {
  if (words.size() == 1) return words[0] == "standing";
  return words.size() == 2 && (words[0] == "promise" || words[0] == "take-over");
}

void Takeover::post_question(std::vector<std::string> words, replica::AdminDone answer) {
  if (words[0] == "standing") {
    return own_standing(
        [answer = std::move(answer)](const Standing& own) { answer(true, own.encode()); });
  }
  mailbox_.post(Question{std::move(words), std::move(answer)});
}

bool Takeover::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Task& task : inbox_) {
    if (stopping_.load()) break;
    if (const auto* command = std::get_if<Command>(&task)) {
      command->done(carry_out(command->confirmed));
    } else if (const auto* question = std::get_if<Question>(&task)) {
      const Status agreed = answer(question->words);
      question->answer(agreed.has_value(), agreed ? "OK" : agreed.error().message);
    }
  }
  inbox_.clear();
  return true;
}

void Takeover::own_standing(std::function<void(const Standing&)> done) const {
  const auto look = [this, done = std::move(done)](const raft::CoreStatus& status) {
    const replica::NodeState& state = context_.state;
    const EventId in_history{state.history_last_revision.load(), state.history_last_change.load()};
    done({.node = status.id,
          .cluster = context_.folder.cluster(),
          .last = status.last,
          .last_stamp = status.last_stamp,
          .applied = status.applied,
          .applied_id = std::max(in_history, EventId{state.revision.load(), 0}),
          .hears_leader = context_.hears_leader(),
          .has_wrong_state = state.rebuild_from.load() != 0,
          .configuration = status.configuration});
  };
  context_.raft.post(replica::RaftStage::Inspect{look});
}

// Asks all members at once, and then those that only a more advanced one knows of.
std::vector<Standing> Takeover::survey() {
  const auto own = std::make_shared<std::promise<Standing>>();
  std::future<Standing> own_answer = own->get_future();
  own_standing([own](const Standing& standing) { own->set_value(standing); });
  std::vector<Standing> standings{own_answer.get()};
  surveyed_ = {{context_.folder.node(), "", ""}};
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
      // A member that has gone on in another cluster is about to invite this node, or to stop it.
      standing->hears_leader |= standing->cluster != context_.folder.cluster();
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
    if (Status promised = ask(member, {"promise", plan->text()}); !promised) {
      return fail("TRYAGAIN nothing was changed: {}", promised.error().message);
    }
  }
  log_warning("takeover: node {} goes on with the members {}", plan->leader,
              fmt::join(plan->kept, ", "));
  if (Status begun = ask(plan->leader, {"take-over", plan->text()}); !begun) {
    const std::string& why = begun.error().message;
    if (why.starts_with("ERR")) return tl::unexpected(begun.error());
    return fail("UNCERTAIN node {} may be taking over, see RAFT STATUS: {}", plan->leader, why);
  }
  return report;
}

Status Takeover::ask(raft::NodeId member, const std::vector<std::string>& words) {
  if (member == context_.folder.node()) return answer(words);
  const auto answered =
      context_.asker.ask(raft::find_member(surveyed_, member)->peer_address, words);
  return answered ? ok() : fail("{}", answered.error().message);
}

Status Takeover::answer(const std::vector<std::string>& words) {
  const raft::NodeId self = context_.folder.node();
  const std::optional<TakeoverPlan> plan = TakeoverPlan::parse(words[1]);
  if (!plan || plan->cluster != context_.folder.cluster() || context_.hears_leader()) {
    return fail("ERR node {} has a leader by now", self);
  }
  const Monotonic now = clock_.monotonic();
  if (now < promised_until_ && promised_to_ != plan->leader) {
    return fail("ERR node {} was chosen to take over. If it is gone too, wait {} s", promised_to_,
                (promised_until_ - now) / std::chrono::seconds(1) + 1);
  }
  if (plan->leader == self) {
    storage::AppliedState state;
    state.stamp = context_.state.applied_stamp.load();
    state.revision = context_.state.revision.load();
    if (!check_new_history(state, std::nullopt)) {
      return fail(
          "ERR the clock of node {} does not fit the data, and new ids are taken from it: correct "
          "it",
          self);
    }
  }
  promised_to_ = plan->leader;
  promised_until_ = now + kPromiseLasts;
  if (words[0] == "promise") return ok();
  if (plan->leader != self) return fail("ERR node {} is not the one that was chosen", self);
  if (Status stored = replace_file(takeover_path(context_.folder.path()), plan->text()); !stored) {
    return fail("ERR {}", stored.error().message);
  }
  context_.restart();
  return ok();
}

}  // namespace kvorum::server
