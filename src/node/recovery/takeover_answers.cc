#include "node/recovery/takeover_answers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/replace_file.h"
#include "node/folder/cluster_id.h"
#include "node/recovery/force_new_cluster.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kInvitationIs = "a takeover has made it a member of cluster ";
// Longer than the chosen node needs to restart, during which it looks dead.
constexpr std::chrono::seconds kPromiseLasts{120};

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

TakeoverAnswers::TakeoverAnswers(Context context) : context_(std::move(context)) {
  thread_.host(*this);
}

bool TakeoverAnswers::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (const Question& question : inbox_) {
    const Status agreed = answer(question.words);
    question.answer(agreed.has_value(), agreed ? "OK" : agreed.error().message);
  }
  inbox_.clear();
  return true;
}

bool TakeoverAnswers::is_question(const std::vector<std::string>& words) {
  if (words.size() == 1) return words[0] == "standing";
  return words.size() == 2 && (words[0] == "promise" || words[0] == "take-over");
}

void TakeoverAnswers::post(std::vector<std::string> words, replica::AdminDone answer) {
  if (words[0] == "standing") {
    return own_standing(
        [answer = std::move(answer)](const Standing& own) { answer(true, own.encode()); });
  }
  mailbox_.post(Question{std::move(words), std::move(answer)});
}

void TakeoverAnswers::own_standing(std::function<void(const Standing&)> done) const {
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

Status TakeoverAnswers::answer(const std::vector<std::string>& words) {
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
