#include "server/client/cluster/scatter_gather.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/parse_number.h"
#include "server/channel/channel.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/loops.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::seconds kQueryTimeout{1};
// Shorter, so that a member that lags does not count as silent.
constexpr std::chrono::milliseconds kQueriedEntryTimeout{700};
constexpr size_t kOwedQueriesMax = 1024;

}  // namespace

void pass_query_note(Loops& loops, bool running, raft::NodeId from, const Note& note) {
  const QueryWords parts = unpack_words(note.body);
  if (parts.size() != 3) return;
  QueryWords words = unpack_words(parts[2]);
  if (note.kind == NoteKind::kQuestion) {
    auto answer = [&loops, from, asker = parts[0], number = parts[1]](const QueryWords& found) {
      loops.channel().send(from,
                           {NoteKind::kAnswer, pack_words({asker, number, pack_words(found)})});
    };
    if (!running) return answer({});
    return loops.post_to<ClusterParts>(0,
                                       [answer, question = std::move(words)](ClusterParts& loop) {
                                         answer_query(loop, question, answer);
                                       });
  }
  const std::optional<uint32_t> asker = parse_number<uint32_t>(parts[0]);
  const std::optional<uint64_t> number = parse_number<uint64_t>(parts[1]);
  if (!running || !asker || *asker >= loops.size() || !number) return;
  loops.post_to<ClusterParts>(*asker, [from, number, found = std::move(words)](ClusterParts& loop) {
    loop.cluster.scatter_gather().answered(from, *number, found);
  });
}

ScatterGather::ScatterGather(ClusterParts& loop)
    : loop_(loop), next_number_(loop.context.node.identity.run) {}

void ScatterGather::ask_others(const QueryWords& question, QueryDone done) {
  if (loop_.context.node.state.joining()) return done({});  // the members would not answer
  const uint64_t number = next_number_++;
  Open& query = open_[number] = {{}, {}, loop_.context.now() + kQueryTimeout, std::move(done)};
  const bool hurries = !question.empty() && question[0] == query::kApplied;  // subscriptions wait
  for (const raft::NodeId member :
       loop_.context.node.peers.reached_members(hurries ? Audience::kNear : Audience::kAll)) {
    if (silent_.contains(member)) continue;
    query.missing.insert(member);
    send(member, number, question);
  }
  if (query.missing.empty()) finish(number);
}

void ScatterGather::ask_others(const Session& session, const QueryWords& question, QueryDone done) {
  may_reach_other_nodes(session) ? ask_others(question, std::move(done)) : done({});
}

void ScatterGather::ask_all(const Session& session, const QueryWords& question, QueryDone done) {
  ask_others(session, question, [this, question, done = std::move(done)](QueryWords others) {
    answer_query(loop_, question, [done, others = std::move(others)](QueryWords words) {
      words.insert(words.end(), others.begin(), others.end());
      done(std::move(words));
    });
  });
}

void ScatterGather::ask_until_answered(LateQuestion question, QueryDone done) {
  const QueryWords first = question({});
  const Monotonic now = loop_.context.now();
  Owed owed{std::move(question), now, {}};
  const auto members = loop_.context.node.peers.members();
  for (const raft::Member& member : *members) {
    if (member.id != loop_.context.node.identity.node)
      owed.next_tries[member.id] = now + kQueryTimeout;
  }
  if (owed_.size() >= kOwedQueriesMax) owed_.erase(owed_.begin());
  owed_.emplace(next_number_, std::move(owed));
  ask_others(first, std::move(done));
}

void ScatterGather::repeat_owed() {
  if (owed_.empty()) return;
  const Monotonic now = loop_.context.now();
  const auto members = loop_.context.node.peers.members();
  for (auto& [number, owed] : owed_) {
    std::erase_if(owed.next_tries, [&members](const auto& each) {
      return std::ranges::count(*members, each.first, &raft::Member::id) == 0;
    });
    for (auto& [member, next_try] : owed.next_tries) {
      if (now < next_try || !loop_.context.node.peers.reaches(member)) continue;
      next_try = now + kQueryTimeout;
      send(member, number,
           owed.question(std::chrono::floor<std::chrono::seconds>(now - owed.asked_at)));
    }
  }
  std::erase_if(owed_, [](const auto& each) { return each.second.next_tries.empty(); });
}

void ScatterGather::when_applied(uint64_t index, std::function<void(bool)> then) {
  const std::atomic<uint64_t>& applied = loop_.context.node.state.applied_index;
  if (applied.load() < missed_index_) return then(applied.load() >= index);
  loop_.scheduler.when_applied(index, kQueriedEntryTimeout,
                               [this, index, done = std::move(then)](bool reached) {
                                 if (!reached) missed_index_ = std::max(missed_index_, index);
                                 done(reached);
                               });
  loop_.scheduler.applied(applied.load());
}

void ScatterGather::send(raft::NodeId member, uint64_t number, const QueryWords& question) {
  const QueryWords parts{std::to_string(loop_.context.number), std::to_string(number),
                         pack_words(question)};
  loop_.context.loops.channel().send(member, {NoteKind::kQuestion, pack_words(parts)});
}

void ScatterGather::answered(raft::NodeId member, uint64_t number, QueryWords words) {
  silent_.erase(member);
  if (const auto owed = owed_.find(number); owed != owed_.end())
    owed->second.next_tries.erase(member);
  const auto found = open_.find(number);
  if (found == open_.end() || found->second.missing.erase(member) == 0) return;
  std::ranges::move(words, std::back_inserter(found->second.answers));
  if (found->second.missing.empty()) finish(number);
}

void ScatterGather::finish(uint64_t number) {
  Open query = std::move(open_.at(number));
  open_.erase(number);
  silent_.merge(query.missing);
  query.done(std::move(query.answers));
}

void ScatterGather::tick() {
  const auto unreached = [this](raft::NodeId member) {
    return !loop_.context.node.peers.reaches(member);
  };
  std::vector<uint64_t> over;
  for (auto& [number, query] : open_) {
    std::erase_if(query.missing, unreached);
    if (query.missing.empty() || loop_.context.now() >= query.deadline) over.push_back(number);
  }
  for (const uint64_t number : over) finish(number);
  repeat_owed();
  std::erase_if(silent_, unreached);
  for (const raft::NodeId member : silent_) send(member, next_number_++, {});
}

}  // namespace kvorum::server
