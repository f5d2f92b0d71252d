#include "identity/first_start.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "replica/members/feature_levels.h"

namespace kvorum::identity {

namespace {

constexpr std::chrono::seconds kPatienceForOne{10};
// Empty nodes need a few rounds to agree, which is not worth a warning.
constexpr std::chrono::seconds kAgreeing{3};
constexpr std::chrono::seconds kRemindEvery{30};
// A leader calls at the addresses of the members that it has given up once a second.
constexpr std::chrono::milliseconds kCallComesWithin{1500};
// Other addresses are called every ten seconds.
constexpr std::chrono::seconds kCallCountsFor{15};
// For so long, a silent list counts for more than a caller.
constexpr std::chrono::seconds kListAwaited{30};
constexpr std::chrono::seconds kOneAwaited = kPatienceForOne - std::chrono::seconds(3);
constexpr size_t kCallersMax = 16;

}  // namespace

bool may_forget_join(const Stored& stored, size_t listed) {
  return stored.identity->joined && listed > 1 && stored.promise.empty();
}

FirstStart::FirstStart(Context& context)
    : context_(context),
      list_text_(fmt::format("{}", fmt::join(context.options.listed, ", "))),
      machines_(context.options.listed),
      founding_(context.options.random | 1, context.options.self.replica) {}

Answer FirstStart::answer(const Words& words) {
  if (is_question(words, "lineage", 3)) called(words);
  if (is_question(words, "empty", 1)) return encode(founding_.own());
  return answer_of(false, std::string(kStillEmpty));
}

// The caller has passed the same handshake as a listed node that answers.
void FirstStart::called(const Words& words) {
  std::optional<Claim> claim = Claim::parse(words[1]);
  if (!claim || claim->state == Claim::State::kForming || claim->has_yielded() || words[2] == "-")
    return;
  const std::string cluster = claim->lineage.cluster;
  if (calls_.size() >= kCallersMax && !calls_.contains(cluster)) return;
  calls_[cluster] = {std::move(*claim), context_.running_for()};
}

// The listed nodes may only be restarting, and the caller may be a stale copy of their cluster.
bool FirstStart::awaits_list() const {
  bool any_silent = false;
  for (const Founding::Answer& answer : answers_) {
    const bool silent = std::holds_alternative<Founding::Silent>(answer.says);
    if (!silent && answer.address != context_.options.self.peer_address) return false;
    any_silent |= silent;
  }
  return any_silent && context_.running_for() < (has_list() ? kListAwaited : kOneAwaited);
}

// For a round in which no listed node has data.
Founding::Verdict FirstStart::heed_calls(Founding::Verdict verdict) {
  const Monotonic now = context_.running_for();
  std::erase_if(calls_, [now](const auto& each) { return now >= each.second.at + kCallCountsFor; });
  if (calls_.empty()) {
    // Only members need a secret or certificates.
    const bool listens = context_.options.has_credentials && now < kCallComesWithin;
    return listens && std::holds_alternative<Founding::Found>(verdict) ? Founding::Wait{} : verdict;
  }
  std::vector<const Claim*> serving;
  std::vector<std::string> callers;
  for (const auto& [cluster, call] : calls_) {
    const std::string& address = call.claim.address;
    if (call.claim.serves() && !address.empty()) serving.push_back(&call.claim);
    callers.push_back(
        fmt::format("cluster {}{}{}", cluster, address.empty() ? "" : " at ", address));
  }
  if (serving.size() != 1) {
    return Founding::Wait{fmt::format(
        "a member is expected at this address by {}. Add a peer address of the cluster that this "
        "node belongs to, once that has a leader, to raft.join",
        fmt::join(callers, " and by "))};
  }
  const Founding::InCluster caller{serving[0]->lineage.cluster};
  log_info("joining {}, which expects a member at this address", caller.cluster);
  answers_.push_back({serving[0]->address, caller});
  return caller;
}

void FirstStart::look() {
  if (!answers_.empty()) return;
  list_has_data_ = false;
  for (const std::string& address : machines_) answers_.push_back({address, Founding::Silent{}});
  answers_open_ = answers_.size();
  for (size_t place = 0; place < answers_.size(); ++place) ask_whether_empty(place);
}

// A node with a list stays empty until the cluster has a leader: the operator may yet give that
// cluster up, and continue with a survivor.
void FirstStart::ask_whether_empty(size_t place) {
  using Kind = QuestionError::Kind;
  const auto in_cluster = [this, place](const Answer& cluster) {
    if (cluster) return note(place, Founding::InCluster{*cluster});
    note(place, Founding::Silent{cluster.error().message});
  };
  context_.ask(answers_[place].address, {"empty"}, [this, place, in_cluster](const Answer& text) {
    const std::string& address = answers_[place].address;
    if (text) {
      if (auto empty = decode_empty(*text)) return note(place, std::move(*empty));
      return note(place, Founding::Silent{fmt::format("{} gave a malformed answer", address)});
    }
    const Kind why = text.error().kind;
    list_has_data_ |= why == Kind::kUnknownQuestion || why == Kind::kNoLeader;
    if (why == Kind::kUnknownQuestion || (why == Kind::kNoLeader && !has_list())) {
      return context_.ask(address, {"cluster"}, in_cluster);
    }
    note(place, Founding::Silent{text.error().message});
  });
}

void FirstStart::note(size_t place, Founding::Says says) {
  // A node may be unable to reach itself at the address that the others use.
  if (std::holds_alternative<Founding::Silent>(says) && has_list() &&
      answers_[place].address == context_.options.self.peer_address) {
    says = founding_.own();
  }
  answers_[place].says = std::move(says);
  if (--answers_open_ == 0) end_round();
}

void FirstStart::end_round() {
  Founding::Verdict verdict = founding_.end_round(answers_);
  if (!list_has_data_ && !awaits_list()) verdict = heed_calls(std::move(verdict));
  if (const auto* member = std::get_if<Founding::InCluster>(&verdict)) return join(member->cluster);
  if (std::holds_alternative<Founding::Found>(verdict)) {
    log_info("founding a cluster, because all of {} are empty", list_text_);
    return context_.emit(Begin{});
  }
  const std::string& why = std::get<Founding::Wait>(verdict).why;
  const bool all_answer = !founding_.own().circle.empty();
  tell_operator(why, all_answer);
  has_deadline_ = !all_answer && answers_.size() == 1;
  answers_.clear();
  if (!has_deadline_) last_answer_ = context_.running_for();
  if (context_.running_for() - last_answer_ >= kPatienceForOne) {
    context_.stop(fmt::format("can't join the cluster at {}: {}", list_text_, why));
  }
}

void FirstStart::join(const std::string& cluster) {
  const auto member = std::ranges::find_if(answers_, [](const Founding::Answer& answer) {
    return std::holds_alternative<Founding::InCluster>(answer.says);
  });
  const std::string whose = fmt::format("the cluster at {}", member->address);
  context_.ask(member->address, {"level"}, [this, cluster, whose](const Answer& levels) {
    const Status supported = replica::check_feature_level(parse_levels(levels).cluster, whose);
    supported ? context_.emit(Begin{cluster}) : context_.stop(supported.error().message);
  });
}

void FirstStart::tell_operator(const std::string& why, bool all_answer) {
  const Monotonic now = context_.running_for();
  if (!all_answer) last_silence_ = now;
  if (why.empty() || (all_answer && now - last_silence_ < kAgreeing)) return;
  if (why == told_ && now - told_at_ < kRemindEvery) return;
  told_ = why;
  told_at_ = now;
  if (!has_list()) return log_warning("joining at {}: {}; trying again", list_text_, why);
  log_warning(
      "this node's data folder is empty, so it waits until one of {} has a leader, or "
      "all of them have confirmed that they are empty: {}",
      list_text_, why);
}

}  // namespace kvorum::identity
