// CLIENT LIST, CLIENT INFO, CLIENT KILL.

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "net/connection.h"
#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/connection_drain.h"
#include "server/client/introspection/client_filter.h"
#include "server/client/introspection/client_lines.h"
#include "server/client/text.h"
#include "server/client/users/users.h"
#include "server/commands/client_commands.h"
#include "server/node_services.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

using command::Args;
// By CLIENT ID, which is also the order in which clients connected.
using Lines = std::map<uint64_t, std::string>;

AskingClient asker(ClientContext& client, std::string_view name, Args args) {
  size_t bytes = 0;
  for (std::string_view arg : args) bytes += arg.size();
  return {client.session().id, name, bytes};
}

// This node's lines come first, unless `ids` gives an order. It may repeat a line any number of
// times, so the text ends once it exceeds `bytes_max`.
std::string joined_lines(std::vector<Lines> loops, const QueryWords& others,
                         const std::optional<std::vector<int64_t>>& ids, size_t bytes_max) {
  Lines here;
  for (Lines& lines : loops) here.merge(lines);
  Lines elsewhere;
  for (size_t i = 0; i + 1 < others.size(); i += 2) {
    elsewhere.emplace(parse_number<uint64_t>(others[i]).value_or(0), others[i + 1]);
  }
  std::string text;
  if (!ids) {
    for (const auto& [id, line] : here) text += line;
    for (const auto& [id, line] : elsewhere) text += line;
    return text;
  }
  here.merge(elsewhere);
  for (int64_t id : *ids) {
    auto line = here.find(static_cast<uint64_t>(id));
    if (line != here.end()) text += line->second;
    if (text.size() > bytes_max) break;
  }
  return text;
}

// Replies with the lines of `ids`, or of all clients that match. Those of other members count too.
void reply_lines(ClientContext& client, ClientFilter filter,
                 std::optional<std::vector<int64_t>> ids, AskingClient who) {
  QueryWords question{query::kClients, filter.encode()};
  if (ids) {
    question = {query::kClientsById};
    for (int64_t id : std::set(ids->begin(), ids->end())) question.push_back(std::to_string(id));
    filter = ClientFilter::of_ids(std::span(question).subspan(1));
  }
  auto look = [filter, who](LoopServices& loop) {
    Lines lines;
    filter.for_each_candidate(loop.part<SessionTable>(), [&](Session& session) {
      const bool asks = session.id == who.id;
      if (asks && filter.skips_asker().value_or(false)) return;
      if (!filter.matches(session, loop.part<LoopContext>().now(), asks)) return;
      lines.emplace(session.id, client_line(session, loop.part<LoopContext>().now(), who));
    });
    return lines;
  };
  auto look_here = [&loop = client.loop(), responder = client.reply_later(), look,
                    ids = std::move(ids)](QueryWords others) {
    auto finish = [responder, ids, others = std::move(others)](std::vector<Lines> answers) {
      const std::string text = joined_lines(std::move(answers), others, ids, responder.bytes_max());
      responder.reply([&](resp::ReplyWriter& reply) { reply.verbatim("txt", text); });
    };
    loop.all().collect<LoopServices, Lines>(loop.number(), look, finish);
  };
  client.loop().part<ClusterShare>().scatter_gather().ask_others(client.session(), question,
                                                                 look_here);
}

bool share_one_host(const Topology& topology) {
  return std::ranges::all_of(topology.members, [&](const Topology::Member& member) {
    return member.client.host == topology.members.front().client.host;
  });
}

Result<ClientFilter> parse_client_filter(ClientContext& client, Args options) {
  const uint32_t databases = client.config().server.databases;
  return ClientFilter::parse(options, databases, [&client](std::string_view name) {
    return client.loop().part<Users>().find(name) != nullptr;
  });
}

}  // namespace

// A list of nothing but ids follows Redis: it has their order, and they may be any integers.
void client_list(ClientContext& client, Args args) {
  const AskingClient who = asker(client, "client|list", args);
  if (args.size() > 3 && same_word(args[2], "id")) {
    std::vector<int64_t> ids;
    Args rest = args.subspan(3);
    for (; !rest.empty() && resp::parse_integer(rest[0]); rest = rest.subspan(1)) {
      ids.push_back(*resp::parse_integer(rest[0]));
    }
    if (rest.empty()) return reply_lines(client, {}, std::move(ids), who);
    if (ids.empty() || rest.size() == 1) return client.reply().error("ERR Invalid client ID");
  }
  const Result<ClientFilter> filter = parse_client_filter(client, args.subspan(2));
  if (!filter) return client.reply().error(filter.error().message);
  reply_lines(client, *filter, std::nullopt, who);
}

void client_info(ClientContext& client, Args args) {
  client.reply().verbatim("txt",
                          client_line(client.session(), client.loop().part<LoopContext>().now(),
                                      asker(client, "client|info", args)));
}

void client_kill(ClientContext& client, Args args) {
  const bool by_address_alone = args.size() == 3;
  const std::string_view of_address[] = {"addr", args[2], "skipme", "no"};
  const Result<ClientFilter> parsed =
      parse_client_filter(client, by_address_alone ? Args(of_address) : args.subspan(2));
  if (!parsed) return client.reply().error(parsed.error().message);
  const bool kills_itself =
      !parsed->skips_asker().value_or(true) &&
      parsed->matches(client.session(), client.loop().part<LoopContext>().now(), true);
  auto kill = [filter = *parsed, self = client.session().id](ClusterParts& loop) {
    return std::ssize(kill_clients(loop, filter, self));
  };
  auto answer = [responder = client.reply_later(), by_address_alone](int64_t killed) {
    responder.reply([&](resp::ReplyWriter& reply) {
      if (!by_address_alone) return reply.integer(killed);
      if (killed == 0) return reply.error("ERR No such client");
      reply.ok();
    });
  };
  // Operators drain a node with the other filters, so those stay on it.
  const bool reaches_others = may_reach_other_nodes(client.session());
  const bool one_host = reaches_others && share_one_host(*client.node().topology());
  const bool everywhere = reaches_others && parsed->is_for_all_members(one_host);
  const size_t named = reaches_others ? parsed->named(one_host) : 0;
  auto finish = [&loop = client.loop(), answer, kills_itself, everywhere, named,
                 filter = *parsed](std::vector<int64_t> counts) {
    int64_t killed = std::accumulate(counts.begin(), counts.end(), int64_t{kills_itself ? 1 : 0});
    const auto add_others = [answer, killed](const QueryWords& ids) {
      answer(killed + std::ssize(ids));
    };
    // A member that is asked late spares the clients that have connected since.
    const auto question = [filter](std::chrono::seconds delay) {
      return QueryWords{query::kKill, filter.older_than(delay).encode()};
    };
    if (everywhere)
      return loop.part<ClusterShare>().scatter_gather().ask_until_answered(question, add_others);
    if (static_cast<size_t>(killed) >= named) return answer(killed);
    loop.part<ClusterShare>().scatter_gather().ask_others(question({}), add_others);
  };
  client.loop().all().collect<ClusterParts, int64_t>(client.loop().number(), kill, finish);
  if (kills_itself) client.close_after_reply();
}

}  // namespace kvorum::server
