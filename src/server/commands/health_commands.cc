#include "server/commands/health_commands.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "server/client/users/users.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/health/examination.h"

namespace kvorum::server {

namespace {

using TextFields = std::vector<std::pair<std::string, std::string>>;

std::string names_of_problems(const Examination& found, raft::NodeId member) {
  std::vector<std::string_view> names;
  for (const Problem& problem : found.problems) {
    if (problem.member == member) names.push_back(problem.name);
  }
  return fmt::format("{}", fmt::join(names, ","));
}

void write_members(resp::ReplyWriter& reply, const Examination& found) {
  reply.array(found.members.size());
  for (const ExaminedMember& each : found.members) {
    TextFields fields = {
        {"id", fmt::format("{}", each.member.id)},      {"peer_address", each.member.peer_address},
        {"client_address", each.member.client_address}, {"kind", std::string(each.kind)},
        {"leader", each.leads ? "yes" : "no"},
    };
    fields.insert(fields.end(), each.facts.begin(), each.facts.end());
    fields.emplace_back("reachable", each.is_reached ? "yes" : "no");
    fields.emplace_back("site", each.member.site);
    fields.emplace_back("state", name_of(each.state));
    fields.emplace_back("problems", names_of_problems(found, each.member.id));
    write_text_map(reply, fields);
  }
}

void write_problems(resp::ReplyWriter& reply, const std::vector<Problem>& problems) {
  reply.array(problems.size());
  for (const Problem& problem : problems) {
    const bool of_member = problem.member != raft::kNoNode;
    write_text_map(reply, TextFields{{"problem", std::string(problem.name)},
                                     {"severity", std::string(name_of(problem.severity))},
                                     {"member", of_member ? fmt::format("{}", problem.member) : ""},
                                     {"summary", problem.summary},
                                     {"consequence", problem.consequence},
                                     {"remedy", std::string(problem.remedy)}});
  }
}

// Asking leaves no trace in ACL LOG, as trying would.
std::vector<std::string_view> permitted_subcommands(ClientContext& client) {
  const Session& session = client.session();
  std::vector<std::string_view> names;
  for (const std::string_view name : {"add", "backup", "demote", "promote", "remove", "transfer"}) {
    const std::vector<std::string_view> args{"raft", name, "1"};
    const command::CommandSpec& spec = *client.node().table.find(args);
    if (!client.loop().part<Users>().check(session, spec, args, session.database))
      names.push_back(name);
  }
  return names;
}

}  // namespace

void show_members(ClientContext& client, command::Args) {
  examine_cluster(client.node(), [responder = client.reply_later()](const Examination& found) {
    responder.reply([&](resp::ReplyWriter& reply) { write_members(reply, found); });
  });
}

void show_health(ClientContext& client, command::Args) {
  const std::vector<std::string_view> permitted = permitted_subcommands(client);
  examine_cluster(client.node(),
                  [responder = client.reply_later(), permitted](const Examination& found) {
                    responder.reply([&](resp::ReplyWriter& reply) {
                      reply.map(4);
                      reply.bulk("health");
                      reply.bulk(health_with(found.problems));
                      reply.bulk("problems");
                      write_problems(reply, found.problems);
                      reply.bulk("members");
                      write_members(reply, found);
                      reply.bulk("permitted");
                      reply.array(permitted.size());
                      for (const std::string_view name : permitted) reply.bulk(name);
                    });
                  });
}

}  // namespace kvorum::server
