#include "identity/context.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "base/logger.h"

namespace kvorum::identity {

Context::Context(Options given, Stored found)
    : options(std::move(given)),
      stored(std::move(found)),
      book(options.self, options.listed),
      lineage_(stored.identity.value_or(Identity{}).lineage) {}

void Context::observe(Facts facts) {
  if (!started_at_) started_at_ = facts.now;
  if (stored.identity && facts.standing.configuration.lineage != configuration().lineage) {
    lineage_ = known_lineage(*stored.identity, facts.standing.configuration);
  }
  facts_ = std::move(facts);
}

bool Context::is_established() const {
  return !lineage_.takeover ||
         std::max(facts_.commit, facts_.standing.applied) > lineage_.takeover->begins_at;
}

Claim Context::claim() const {
  using State = Claim::State;
  const bool serves = facts_.standing.hears_leader && !options.read_only && yields_under_way == 0;
  Claim own{serves ? State::kServing : State::kEstablished, lineage_};
  if (!is_established()) own.state = State::kForming;
  // A node that has just followed a takeover still has the configuration of the former cluster.
  const std::optional<Lineage> committed = Lineage::parse(facts_.committed_lineage);
  if (committed && committed->cluster == cluster()) {
    own.writes = replica::WriteMark::of(facts_.committed_lineage);
  }
  own.address = options.self.peer_address;
  return own;
}

Ticket Context::expect(Next next) {
  waiting_.emplace(++last_ticket_, std::move(next));
  return last_ticket_;
}

void Context::finished(Ticket ticket, const Answer& outcome) {
  auto step = waiting_.extract(ticket);
  CHECK(!step.empty(), "ticket {} is not open", ticket);
  step.mapped()(outcome);
}

void Context::ask(std::string address, Words words, Next next) {
  emit(Ask{expect(std::move(next)), std::move(address), std::move(words)});
}

void Context::ask_all(const std::vector<std::pair<std::string, Words>>& questions,
                      std::function<void(const std::vector<Answer>&)> next) {
  if (questions.empty()) return next({});
  struct Round {
    std::vector<Answer> answers;
    size_t open = 0;
    std::function<void(const std::vector<Answer>&)> next;
  };
  const auto round = std::make_shared<Round>(
      Round{std::vector<Answer>(questions.size()), questions.size(), std::move(next)});
  for (size_t i = 0; i < questions.size(); ++i) {
    ask(questions[i].first, questions[i].second, [round, i](const Answer& answer) {
      round->answers[i] = answer;
      if (--round->open == 0) round->next(round->answers);
    });
  }
}

void Context::change(replica::AdminRequest request, Next next) {
  emit(Change{expect(std::move(next)), std::move(request)});
}

void Context::save(Save::File file, std::string text, Next next) {
  emit(Save{expect(std::move(next)), file, std::move(text)});
}

Context::Next Context::replying(Ticket ticket) {
  return [this, ticket](const Answer& answer) {
    emit(Reply{ticket, answer.has_value(), answer ? *answer : answer.error().message});
  };
}

void Context::restart(std::optional<Identity> identity) {
  if (!runs()) return;
  phase = Phase::kRestarting;
  emit(Restart{std::move(identity)});
}

void Context::stop(std::string why) {
  if (!runs()) return;
  phase = Phase::kStopping;
  emit(Stop{std::move(why)});
}

void Context::leave(const std::string& why) {
  stop(fmt::format("{}: stopping. No node can use its data folder {} any more", why,
                   options.folder));
}

void Context::stop_for_good(const std::string& why) {
  if (!runs()) return;
  phase = Phase::kStopping;
  save(Save::File::kStopped, why + "\n", [this, why](const Answer& saved) {
    if (!saved) log_error("{}", saved.error().message);
    emit(Stop{why});
  });
}

}  // namespace kvorum::identity
