#include "node/recovery/takeover_answers.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <utility>

#include "base/checked_lines.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "config/read_file.h"
#include "node/folder/cluster_id.h"
#include "node/recovery/force_new_cluster.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kInvitationIs = "a takeover has made it a member of cluster ";
constexpr std::string_view kEstablished = ", which is established: ";
constexpr std::string_view kForming = ", which is forming: ";
// Longer than the chosen node needs to restart, during which it looks dead.
constexpr std::chrono::seconds kPromiseLasts{120};

}  // namespace

std::string Invitation::text() const {
  return fmt::format("{}{}{}{}", kInvitationIs, cluster, established ? kEstablished : kForming,
                     lineage.text());
}

std::optional<Invitation> Invitation::parse(std::string_view text) {
  if (!text.starts_with(kInvitationIs)) return std::nullopt;
  text.remove_prefix(kInvitationIs.size());
  const std::string_view cluster = text.substr(0, kClusterDigits);
  text.remove_prefix(cluster.size());
  const bool established = text.starts_with(kEstablished);
  if (!established && !text.starts_with(kForming)) return std::nullopt;
  std::optional<Lineage> lineage = Lineage::parse(text.substr(text.find(':') + 1));
  if (!lineage) return std::nullopt;
  return Invitation{std::string(cluster), std::move(*lineage), established};
}

bool is_established(const Lineage& lineage, const replica::NodeState& state) {
  return std::max(state.commit_index.load(), state.applied_index.load()) >
         lineage.begins_at.value();
}

TakeoverAnswers::TakeoverAnswers(Context context) : context_(std::move(context)) {
  thread_.host(*this);
}

bool TakeoverAnswers::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Task& task : inbox_) {
    if (const auto* question = std::get_if<Question>(&task)) {
      const Status agreed = answer(question->words);
      question->answer(agreed.has_value(), agreed ? "OK" : agreed.error().message);
    } else if (auto* invitation = std::get_if<Invitation>(&task)) {
      if (invitation->established || stored_promise() == invitation->lineage.founder)
        restart(std::move(*invitation));
    }
  }
  inbox_.clear();
  return true;
}

void TakeoverAnswers::restart(std::optional<Invitation> invitation) {
  if (!restarts_.exchange(true)) context_.restart(std::move(invitation));
}

std::string TakeoverAnswers::promise_text(raft::NodeId leader) const {
  const raft::EntryId last = own_last();
  return with_checksum(fmt::format("cluster {}\nleader {}\nterm {}\nindex {}\n",
                                   context_.folder.cluster(), leader, last.term, last.index));
}

// A promise ends with the next one, and when the log grows: then the cluster has gone on after all.
std::optional<raft::NodeId> TakeoverAnswers::stored_promise() const {
  const std::string text = config::read_file(promise_path(context_.folder.path())).value_or("");
  NamedValues values = named_values(without_checksum(text).value_or(""));
  const raft::EntryId last{raft::Term(parse_number<uint64_t>(values["term"]).value_or(0)),
                           raft::Index(parse_number<uint64_t>(values["index"]).value_or(0))};
  const std::optional<uint64_t> leader = parse_number<uint64_t>(values["leader"]);
  if (!leader || values["cluster"] != context_.folder.cluster() || own_last() > last)
    return std::nullopt;
  return raft::NodeId(*leader);
}

// A restart must not shorten a promise. Only the file's time tells how much of it is left.
void TakeoverAnswers::recall_promise() {
  const std::optional<raft::NodeId> leader = stored_promise();
  std::error_code error;
  const auto made = std::filesystem::last_write_time(promise_path(context_.folder.path()), error);
  if (!leader || error) return;
  const auto age = std::chrono::floor<std::chrono::seconds>(
      std::filesystem::file_time_type::clock::now() - made);
  promised_to_ = *leader;
  promised_until_ = clock_.monotonic() + kPromiseLasts - std::clamp(age, {}, kPromiseLasts);
}

raft::EntryId TakeoverAnswers::own_last() const {
  const auto last = std::make_shared<std::promise<raft::EntryId>>();
  std::future<raft::EntryId> known = last->get_future();
  own_standing([last](const Standing& own) { last->set_value(own.last); });
  return known.get();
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
          .has_wrong_state = state.rebuild_from.load() != 0 || state.scrub.damaged.load(),
          .restarts = restarts_.load(),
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
  if (promised_to_ == raft::NodeId()) recall_promise();
  const Monotonic now = clock_.monotonic();
  const auto seconds_until = [now](Monotonic end) {
    return (end - now) / std::chrono::seconds(1) + 1;
  };
  // The other members of a forming cluster look dead while they restart.
  const std::optional<Lineage>& lineage = context_.folder.lineage();
  if (lineage && !is_established(*lineage, context_.state) && now < started_at_ + kPromiseLasts) {
    return fail("ERR node {} is in a takeover that is under way. If that fails, wait {} s", self,
                seconds_until(started_at_ + kPromiseLasts));
  }
  if (restarts_.load() && promised_to_ != plan->leader)
    return fail("ERR node {} is following a takeover", self);
  if (now < promised_until_ && promised_to_ != plan->leader) {
    return fail("ERR node {} was chosen to take over. If it is gone too, wait {} s", promised_to_,
                seconds_until(promised_until_));
  }
  if (plan->leader == self) {
    if (context_.state.applied_index.load() == 0) return fail("ERR node {} has no data", self);
    storage::AppliedState state;
    state.stamp = context_.state.applied_stamp.load();
    state.revision = context_.state.revision.load();
    if (!check_new_history(state, std::nullopt)) {
      return fail(
          "ERR the clock of node {} does not fit the data, and new ids are taken from it: "
          "correct it",
          self);
    }
  }
  promised_to_ = plan->leader;
  promised_until_ = now + kPromiseLasts;
  const bool leads = words[0] == "take-over";
  if (leads && plan->leader != self)
    return fail("ERR node {} is not the one that was chosen", self);
  const Status stored =
      leads ? replace_file(takeover_path(context_.folder.path()), plan->text())
            : replace_file(promise_path(context_.folder.path()), promise_text(plan->leader));
  if (!stored) return fail("ERR {}", stored.error().message);
  if (leads) restart(std::nullopt);
  return ok();
}

}  // namespace kvorum::server
