#include "node/peers/identity_host.h"

#include <algorithm>
#include <system_error>
#include <variant>

#include "base/check.h"
#include "base/replace_file.h"
#include "node/folder/data_folder.h"
#include "node/recovery/new_cluster.h"

namespace kvorum::server {

namespace {

// Enough to ask all members and all former ones at once.
constexpr size_t kQuestionsAtOnceMax = 192;
// A learner starts no election, so it may remember a leader that is long gone.
constexpr std::chrono::seconds kLeaderHeardWithin{2};

}  // namespace

IdentityHost::IdentityHost(identity::Options options, identity::Stored stored, Parts parts)
    : parts_(std::move(parts)),
      folder_(options.folder),
      core_(std::move(options), std::move(stored)) {}

bool IdentityHost::start(replica::RaftStage& raft) {
  raft_ = &raft;
  post([](identity::Core& core) { core.look(); });
  files_.thread.start();
  tasks_.thread.start();
  return !read([](const identity::Core& core) { return core.is_stopping(); });
}

void IdentityHost::stop() {
  tasks_.thread.stop();
  files_.thread.stop();
  questions_.clear();
}

void IdentityHost::members_changed(const std::vector<raft::Member>& members) {
  const std::lock_guard lock(mutex_);
  core_.members_changed(members);
  links_ = core_.links();
  parts_.network.post_members(links_);
}

void IdentityHost::tell(const Input& input) {
  const std::lock_guard lock(mutex_);
  core_.set_trust(parts_.trust());
  input(core_);
  for (identity::Action& action : core_.take_actions()) {
    tasks_.work.post([this, due = std::move(action)]() mutable {
      std::visit([this](auto& each) { this->carry_out(each); }, due);
    });
  }
  if (std::vector<raft::Member> links = core_.links(); links != links_) {
    links_ = std::move(links);
    parts_.network.post_members(links_);
  }
}

void IdentityHost::post_question(identity::Words words, replica::AdminDone answer) {
  post([this, words = std::move(words), answer = std::move(answer)](identity::Core& core) {
    replies_[++last_ticket_] = answer;
    core.question(last_ticket_, words);
  });
}

void IdentityHost::post_add(std::string address, replica::AdminDone done) {
  post([this, address = std::move(address), done = std::move(done)](identity::Core& core) {
    replies_[++last_ticket_] = done;
    core.add_member(last_ticket_, address);
  });
}

void IdentityHost::post_takeover(identity::TakeoverRequest request, TakeoverDone done) {
  post([this, request = std::move(request), done = std::move(done)](identity::Core& core) {
    reports_[++last_ticket_] = done;
    core.take_over(last_ticket_, request);
  });
}

void IdentityHost::post_outcome(identity::Ticket ticket, identity::Answer outcome) {
  post([ticket, outcome = std::move(outcome)](identity::Core& core) {
    core.finished(ticket, outcome);
  });
}

identity::Facts IdentityHost::facts_with(const raft::CoreStatus& status) const {
  const replica::NodeState& state = parts_.state;
  identity::Facts facts{clock_.monotonic(), clock_.wall_ms()};
  facts.take(status);
  identity::Standing& own = facts.standing;
  own.applied_id =
      std::max(EventId{state.history_last_revision.load(), state.history_last_change.load()},
               EventId{state.revision.load(), 0});
  own.hears_leader = status.role == raft::Role::kLeader ||
                     (status.leader != raft::kNoNode &&
                      facts.now - Monotonic(state.up_to_date_ns.load()) < kLeaderHeardWithin);
  own.has_wrong_state = state.rebuild_from.load() != 0 || state.scrub.damaged.load();
  if (parts_.receives_snapshot()) own.candidacy = identity::Candidacy::kUnknown;
  facts.level = state.feature_level.load();
  storage::AppliedState applied;
  applied.stamp = state.applied_stamp.load();
  applied.revision = state.revision.load();
  facts.clock_fits = check_new_history(applied, std::nullopt).has_value();
  return facts;
}

void IdentityHost::post(Input input) {
  tasks_.work.post([this, input = std::move(input)] {
    raft_->post(replica::RaftStage::Inspect{
        [this, input](const raft::CoreStatus& status) { observe(status, input); }});
  });
}

void IdentityHost::observe(const raft::CoreStatus& status, const Input& input) {
  tasks_.work.post([this, facts = facts_with(status), input]() mutable {
    tell([&](identity::Core& core) {
      core.observe(std::move(facts));
      input(core);
    });
  });
}

void IdentityHost::carry_out(identity::Ask& ask) {
  questions_due_.push_back(std::move(ask));
  begin_questions();
}

void IdentityHost::ask_and_wait(const identity::Ask& ask) {
  tasks_.work.post([this, ticket = ask.ticket, answer = parts_.asker.ask(ask)] {
    questions_.erase(ticket);
    post_outcome(ticket, answer);
    begin_questions();
  });
}

void IdentityHost::begin_questions() {
  for (; !questions_due_.empty() && questions_.size() < kQuestionsAtOnceMax;
       questions_due_.pop_front()) {
    const identity::Ask& ask = questions_due_.front();
    try {
      questions_.emplace(ask.ticket,
                         std::async(std::launch::async, [this, ask] { ask_and_wait(ask); }));
    } catch (const std::system_error& error) {
      post_outcome(ask.ticket, identity::answer_of(
                                   false, fmt::format("can't start a thread: {}", error.what())));
    }
  }
}

void IdentityHost::carry_out(identity::Change& change) {
  auto done = [this, ticket = change.ticket](bool ok, std::string text) {
    post_outcome(ticket, identity::answer_of(ok, std::move(text)));
  };
  raft_->post(replica::RaftStage::Change{std::move(change.request), std::move(done)});
}

void IdentityHost::carry_out(identity::Reply& reply) {
  replies_.extract(reply.ticket).mapped()(reply.ok, std::move(reply.text));
}

void IdentityHost::carry_out(identity::Report& report) {
  reports_.extract(report.ticket).mapped()(std::move(report.report));
}

void IdentityHost::carry_out(identity::Begin&) {
  CHECK(false, "the node has its identity");
}

void IdentityHost::carry_out(identity::Restart& restart) const {
  parts_.endings.restart(std::move(restart.identity));
}

void IdentityHost::carry_out(identity::Save& save) {
  post_file_work([this, save = std::move(save)] {
    const Status saved = replace_file(path_of(folder_, save.file), save.text);
    post_outcome(save.ticket,
                 identity::answer_of(saved.has_value(), saved ? "" : saved.error().message));
  });
}

bool IdentityHost::Worker::drain() {
  std::vector<std::function<void()>> due;
  if (!work.drain(due)) return false;
  for (const std::function<void()>& each : due) each();
  return true;
}

}  // namespace kvorum::server
