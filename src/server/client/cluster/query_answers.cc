#include "server/client/cluster/query_answers.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/parse_number.h"
#include "net/connection.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/connection_drain.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/delivery/tracking_redirects.h"
#include "server/client/introspection/client_filter.h"
#include "server/client/introspection/client_lines.h"
#include "server/client/loops.h"

namespace kvorum::server {

namespace {

using Asked = std::span<const std::string>;

QueryWords answer_channels(ClusterParts& loop, Asked asked) {
  return loop.subscribers.pubsub().channels(asked[1], asked[0] == "1");
}

QueryWords answer_subscribers(ClusterParts& loop, Asked asked) {
  QueryWords words;
  for (const std::string& channel : asked.subspan(1)) {
    const size_t count = loop.subscribers.pubsub().subscribers(channel, asked[0] == "1");
    if (count > 0) words.insert(words.end(), {channel, std::to_string(count)});
  }
  return words;
}

QueryWords answer_patterns(ClusterParts& loop, Asked /*asked*/) {
  return loop.subscribers.pubsub().patterns();
}

QueryWords describe_clients(ClusterParts& loop, const ClientFilter& filter) {
  QueryWords words;
  filter.for_each_candidate(loop.context.sessions, [&](const Session& session) {
    if (!filter.matches(session, loop.context.now())) return;
    std::string line = client_line(session, loop.context.now(), {});
    line.insert(line.size() - 1, fmt::format(" node={}", loop.context.node.identity.node));
    words.insert(words.end(), {std::to_string(session.id), line});
  });
  return words;
}

QueryWords answer_clients(ClusterParts& loop, Asked asked) {
  const std::optional<ClientFilter> filter = ClientFilter::decode(asked[0]);
  return filter ? describe_clients(loop, *filter) : QueryWords();
}

QueryWords answer_clients_by_id(ClusterParts& loop, Asked asked) {
  return describe_clients(loop, ClientFilter::of_ids(asked));
}

QueryWords answer_kill(ClusterParts& loop, Asked asked) {
  const std::optional<ClientFilter> filter = ClientFilter::decode(asked[0]);
  return filter ? kill_clients(loop, *filter) : QueryWords();
}

QueryWords answer_unblock(ClusterParts& loop, Asked asked) {
  const uint64_t id = parse_number<uint64_t>(asked[0]).value_or(0);
  const bool ended = unblock(loop, id, asked[1] == "1" ? Cancel::kError : Cancel::kTimeout);
  return ended ? QueryWords{asked[0]} : QueryWords{};
}

QueryWords answer_redirect(ClusterParts& loop, Asked asked) {
  TrackingRedirects& redirects = loop.redirects;
  const uint64_t id = parse_number<uint64_t>(asked[0]).value_or(0);
  const std::optional<uint32_t> slot = redirects.slot_of(id);
  if (!slot) return {};
  redirects.accept_relay(parse_number<uint64_t>(asked[1]).value_or(0), {*slot, id});
  return {std::to_string(loop.context.node.identity.node.value()), std::to_string(*slot)};
}

struct LoopQuestion {
  std::string_view name;
  size_t words_min;
  QueryWords (*answer)(ClusterParts& loop, Asked asked);
};

constexpr LoopQuestion kLoopQuestions[] = {
    {query::kChannels, 2, answer_channels},         {query::kSubscribers, 1, answer_subscribers},
    {query::kPatterns, 0, answer_patterns},         {query::kClients, 1, answer_clients},
    {query::kClientsById, 0, answer_clients_by_id}, {query::kKill, 1, answer_kill},
    {query::kUnblock, 2, answer_unblock},           {query::kRedirect, 2, answer_redirect},
};

void answer_when_applied(ClusterParts& loop, const QueryWords& question, QueryDone done) {
  const uint64_t index = parse_number<uint64_t>(question.back()).value_or(0);
  const bool of_option = question[0] == query::kOptionSet;
  loop.cluster.scatter_gather().when_applied(
      index, [&loop, of_option, done = std::move(done)](bool reached) {
        if (!of_option || !reached) return done({});
        loop.cluster.settings().adopt([done] { done({}); });
      });
}

}  // namespace

void answer_query(ClusterParts& loop, const QueryWords& question, QueryDone done) {
  if (question.empty()) return done({});
  const std::string_view name = question[0];
  if (name == query::kRun) return done({std::to_string(loop.context.node.identity.run)});
  if (name == query::kApplied || name == query::kOptionSet) {
    return answer_when_applied(loop, question, std::move(done));
  }
  const auto* row = std::ranges::find(kLoopQuestions, name, &LoopQuestion::name);
  if (row == std::end(kLoopQuestions) || question.size() <= row->words_min) return done({});
  loop.context.loops.collect<ClusterParts, QueryWords>(
      loop.context.number,
      [row, question](ClusterParts& each) { return row->answer(each, Asked(question).subspan(1)); },
      [done = std::move(done)](std::vector<QueryWords> answers) {
        QueryWords all;
        for (QueryWords& words : answers) std::ranges::move(words, std::back_inserter(all));
        done(std::move(all));
      });
}

QueryWords kill_clients(ClusterParts& loop, const ClientFilter& filter, uint64_t spared_id) {
  QueryWords killed;
  filter.for_each_candidate(loop.context.sessions, [&](Session& session) {
    if (session.id == spared_id || session.connection->closed()) return;
    if (!filter.matches(session, loop.context.now())) return;
    loop.connection_drain.expel(session);
    killed.push_back(std::to_string(session.id));
  });
  return killed;
}

bool unblock(ClusterParts& loop, uint64_t session_id, Cancel why) {
  Session* const session = loop.context.sessions.find(session_id);
  return session != nullptr && loop.scheduler.cancel(*session, why);
}

bool may_reach_other_nodes(const Session& session) {
  return !session.login.provisional && session.port->serves_data();
}

}  // namespace kvorum::server
