// The subcommands of RAFT: they show and administer the cluster.

#include <algorithm>
#include <optional>
#include <string>

#include "command/etcd/import_command.h"
#include "command/parse.h"
#include "net/connection.h"
#include "raft/configuration.h"
#include "replica/backup.h"
#include "replica/backup_writer.h"
#include "replica/members/membership.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/commands/archive_commands.h"
#include "server/commands/command_rows.h"
#include "server/commands/health_commands.h"
#include "server/commands/leader_requests.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/peer_services.h"
#include "server/writes/auditing.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

std::string_view role_name(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "follower";
    case raft::Role::kPreCandidate:
      return "pre-candidate";
    case raft::Role::kCandidate:
      return "candidate";
    case raft::Role::kLeader:
      break;
  }
  return "leader";
}

struct Pair {
  std::string_view name;
  std::string value;
};

std::vector<Pair> describe(const raft::CoreStatus& status, NodeServices& node) {
  const replica::NodeState& state = node.state;
  int64_t lease_ms = (state.lease_until_ns.load() - node.clock.monotonic().count()) / 1'000'000;
  const raft::Member* self = raft::find_member(status.configuration.members, status.id);
  const std::optional<Monotonic> staleness = state.staleness(node.clock.monotonic());
  const std::optional<identity::TakeoverRecord> takeover = node.peers.lineage().takeover;
  return {
      {"node", fmt::format("{}", status.id)},
      {"cluster", node.identity.cluster},
      {"feature_level", fmt::to_string(state.feature_level.load())},
      {"role", std::string(role_name(status.role))},
      {"term", fmt::format("{}", status.hard_state.term)},
      {"leader", fmt::format("{}", status.leader)},
      {"commit_index", fmt::format("{}", status.hard_state.commit)},
      {"applied_index", fmt::format("{}", status.applied)},
      {"persisted_index", fmt::format("{}", status.persisted)},
      {"last_index", fmt::format("{}", status.last.index)},
      {"lease_ms", std::to_string(std::max<int64_t>(lease_ms, 0))},
      {"revision", std::to_string(state.revision.load())},
      {"wal_bytes", std::to_string(state.wal_bytes.load())},
      {"wal_segments", std::to_string(state.wal_segments.load())},
      {"snapshot_index", std::to_string(state.checkpoint_index.load())},
      {"snapshot_bytes", std::to_string(node.store.stats().file_bytes)},
      {"kind", std::string(self != nullptr ? replica::kind_of(status, *self) : "learner")},
      {"site", self != nullptr ? self->site : ""},
      {"staleness_ms",
       staleness ? std::to_string(*staleness / std::chrono::milliseconds(1)) : "unknown"},
      {"takeover_last_id", takeover ? takeover->last_id.to_string() : ""},
      {"takeover_last_time_ms", std::to_string(takeover ? takeover->last_time : 0)},
      {"cluster_time_ms", std::to_string(state.cluster_time.for_reads(node.clock.monotonic()))},
      {"rivals", fmt::format("{}", fmt::join(node.peers.rivals(), " "))},
  };
}

void status(ClientContext& client, Args) {
  Responder responder = client.reply_later();
  NodeServices& node = client.node();
  node.raft.post(replica::RaftStage::Inspect{[responder, &node](const raft::CoreStatus& status) {
    responder.reply(
        [&](resp::ReplyWriter& reply) { write_text_map(reply, describe(status, node)); });
  }});
}

void snapshot(ClientContext& client, Args) {
  client.node().snapshotter.post_checkpoint(answer_after_disk(client));
}

constexpr command::Waiver kStaleBackupWaiver{
    [](Args args) { return args.size() > 3; },
    "To back up this node although it may lack acknowledged writes, use RAFT BACKUP <name> STALE, "
    "or kvorum backup --allow-stale"};

void backup(ClientContext& client, Args args) {
  const bool stale = kStaleBackupWaiver.applies(args);
  if (args.size() > 4 || (stale && !command::is_word(args[3], "stale"))) {
    return client.reply().error("ERR expected RAFT BACKUP name [STALE]");
  }
  NodeServices& node = client.node();
  const Config& config = client.config();
  // A proxy in front of the HTTP port would make every browser look local.
  const net::Connection& connection = *client.session().connection;
  const bool anywhere =
      config.node.backup_dir.empty() && connection.peer_is_loopback() && !connection.relays();
  const Result<std::string> folder =
      replica::place_of_backup(backup_folder_of(config), args[2], anywhere);
  if (!folder) return client.reply().error("ERR " + folder.error().message);
  const replica::BackupOrder order{*folder, raft::Index(node.state.applied_index.load()), stale};
  node.snapshotter.post_checkpoint(
      [&node, order, done = answer_after_disk(client)](const Status& taken) {
        taken ? node.backup_writer->post(order, done) : done(taken);
      });
}

replica::AdminDone answer_change(const Responder& responder) {
  return [responder](bool done, const std::string& text) {
    responder.reply([&](resp::ReplyWriter& reply) {
      if (!done) return reply.error(text);
      if (text == "OK") return reply.ok();
      reply.bulk(text);
    });
  };
}

// The request has its own record, because this node may never learn the outcome.
AuditedCommand audit_request(ClientContext& client, Args args, std::string_view target) {
  AuditedCommand audited(client.node(), client.session(), command::AuditRecord::Type::kMember, args,
                         target);
  audited.note("requested");
  return audited;
}

replica::AdminDone audit_and_answer(ClientContext& client, Args args) {
  return [audited = audit_request(client, args, args.size() > 2 ? args[2] : ""),
          reply = answer_change(client.reply_later())](bool done, const std::string& text) {
    done ? audited.note("done") : audited.note_error(text);
    reply(done, text);
  };
}

void add(ClientContext& client, Args args) {
  auto add_if_allowed = [&peers = client.node().peers, address = std::string(args[2]),
                         done = audit_and_answer(client, args)](bool allowed, std::string why) {
    allowed ? peers.post_add(address, done) : done(false, std::move(why));
  };
  ask_leader(client, args, replica::CheckUsersVersion{}, std::move(add_if_allowed));
}

// `Request` is one of the requests that name a node.
template <class Request>
void change(ClientContext& client, Args args) {
  const std::string_view id = args.size() > 2 ? args[2] : "0";
  std::optional<int64_t> number = resp::parse_integer(id);
  if (!number || *number < 0) {
    return client.reply().error("ERR a node's id is a positive number: see RAFT MEMBERS");
  }
  const raft::NodeId node(static_cast<uint64_t>(*number));
  ask_leader(client, args, Request{node}, audit_and_answer(client, args));
}

void move_voters(ClientContext& client, Args args) {
  ask_leader(client, args, replica::MoveVoters{std::string(args[2])},
             audit_and_answer(client, args));
}

std::optional<identity::TakeoverRequest> takeover_request(Args args) {
  identity::TakeoverRequest request;
  bool lists_members = false;
  for (size_t i = 2; i < args.size(); ++i) {
    const bool is_last = i + 1 == args.size();
    if (const int64_t id = resp::parse_integer(args[i]).value_or(0); lists_members && id > 0) {
      request.give_up.emplace_back(static_cast<uint64_t>(id));
    } else if (command::is_word(args[i], "yes")) {
      request.confirmed = true;
    } else if (command::is_word(args[i], "plan") && !is_last && !args[i + 1].empty()) {
      request.plan = args[++i];
    } else if (command::is_word(args[i], "yield") && !is_last && !args[i + 1].empty()) {
      request.yield_to = args[++i];
    } else if (command::is_word(args[i], "giveup") && !is_last) {
      lists_members = true;
    } else {
      return std::nullopt;
    }
  }
  if (!request.yield_to.empty() && (lists_members || !request.plan.empty())) return std::nullopt;
  return request;
}

void take_over(ClientContext& client, Args args) {
  std::optional<identity::TakeoverRequest> request = takeover_request(args);
  if (!request) {
    return client.reply().error(
        "ERR expected RAFT TAKEOVER [YES] [PLAN plan] [GIVEUP id ...], or RAFT TAKEOVER YIELD "
        "cluster [YES]");
  }
  std::optional<AuditedCommand> audited;
  if (request->confirmed) audited = audit_request(client, args, {});
  auto answer = [responder = client.reply_later(),
                 audited](const Result<identity::TakeoverReport>& report) {
    if (audited) report ? audited->note("done") : audited->note_error(report.error().message);
    responder.reply([&](resp::ReplyWriter& reply) {
      if (!report) return reply.error(report.error().message);
      write_text_map(reply, *report);
    });
  };
  // Other takeovers are for a cluster without a leader, which could not check anything.
  const bool stops_cluster = request->confirmed && !request->yield_to.empty();
  auto post_if_allowed = [&peers = client.node().peers, request = std::move(*request), answer](
                             bool allowed, const std::string& why) {
    allowed ? peers.post_takeover(request, answer) : answer(fail("{}", why));
  };
  if (!stops_cluster) return post_if_allowed(true, {});
  ask_leader(client, args, replica::CheckUsersVersion{}, std::move(post_if_allowed));
}

void check(ClientContext& client, Args args) {
  ask_leader(client, args, replica::CompareStates{}, answer_change(client.reply_later()));
}

// Whoever has the secret can read and change everything, whatever rules the user has. So the
// command waits for a read point, which brings the newest users.
void peer_secret(ClientContext& client, Args) {
  if (client.session().account->restricted() != nullptr) {
    return client.reply().error(
        "NOPERM only a user who may use all commands, keys and channels can read the secret");
  }
  const Result<std::string> secret = client.node().peers.generated_secret();
  secret ? client.reply().bulk(*secret) : client.reply().error(secret.error().message);
}

constexpr std::string_view kRaftHelp[] = {
    "RAFT <subcommand> [<arg> ...]. Subcommands are:",
    "STATUS",
    "    This node's role, term, leader, indexes, lease, log and snapshot.",
    "MEMBERS",
    "    Every member with its addresses, kind, how far it is, and why a learner is one.",
    "HEALTH",
    "    The cluster's problems, each with its consequence and its remedy, and the members.",
    "ADD <peer address>",
    "    Add the node that waits there, started with --join, as a learner. Learners that have "
    "caught",
    "    up become voters, as long as the number of voters stays odd.",
    "SECRET",
    "    The secret that a new member needs as raft.secret once clients must log in.",
    "REMOVE <id>",
    "    Take a member out of the cluster, if a majority of the other voters answers. It stops.",
    "PROMOTE <id>",
    "    Make a learner a voter as soon as it has caught up, also when their number becomes "
    "even.",
    "DEMOTE <id>",
    "    Make a member a read replica, which has no vote until it is promoted.",
    "MOVE <site>",
    "    Move the voters and the leader to a site. Members elsewhere become read replicas.",
    "TAKEOVER [YES] [PLAN <plan>] [GIVEUP <id> [<id> ...]]",
    "    If the voters are gone: go on with the members that answer, with voters at this site.",
    "    Writes that none of them has are lost. Without YES, only show what would happen.",
    "    With PLAN, only do what that preview showed. GIVEUP names missing standby members.",
    "TAKEOVER YIELD <cluster> [YES]",
    "    If two takeovers have both accepted writes: stop this cluster, so that the other goes "
    "on.",
    "TRANSFER [<id>]",
    "    Hand leadership over, to that voter or to the one that is furthest.",
    "CHECK",
    "    Compare the state of all members now. One that differs from the majority is rebuilt.",
    "SNAPSHOT",
    "    Take a checkpoint now and drop the log that it makes superfluous.",
    "BACKUP <name> [STALE]",
    "    Take a checkpoint and copy it to a new folder <name> in node.backup_dir, by default "
    "beside",
    "    the data folder. 'kvorum restore' makes a new cluster from it. If node.backup_dir is",
    "    not set, a client on the node's machine may also give any path outside the data folder.",
    "    It has every acknowledged write, or fails. STALE copies whatever this node has.",
    "ARCHIVE FORGET <name>",
    "    Stop keeping the log for a retired archive, and drop its metric. The other forms",
    "    of ARCHIVE serve 'kvorum backup --archive'.",
    "IMPORT ABANDON | JUMP",
    "    For etcd's API. ABANDON discards an unfinished import. JUMP raises the revision above",
    "    any that clients have seen, so they list their keys again. STEP serves 'kvorum import'.",
    "HELP",
    "    Print this help.",
};

constexpr command::Waiver kArchiveWaiver{
    may_serve_stale,
    "To back up this node although it may lack acknowledged writes, use kvorum backup --stdout "
    "--allow-stale"};

constexpr LocalFamily kLeaderAdmin = kServerAdmin.needs(command::Needs::kLeader);

constexpr CommandSpec kRaftRows[] = {
    container_row(kServerAdmin, "raft", "7.0.0", "A container for commands on the cluster"),
    local_row(kServerAdmin.with(kLoadingStale).while_joining(), "raft|status", 2, "7.0.0", "O(1)",
              "This node's role, term, leader, indexes, log and snapshot", "", status),
    local_row(kServerAdmin.with(kLoadingStale).while_joining(), "raft|members", 2, "7.0.0",
              "O(N) where N is the number of members", "The members of the cluster", "",
              show_members),
    local_row(kServerAdmin.with(kLoadingStale).while_joining(), "raft|health", 2, "7.0.0",
              "O(N) where N is the number of members", "The problems of the cluster", "",
              show_health),
    local_row(kLeaderAdmin, "raft|add", 3, "7.0.0", "O(1), and as long as the change takes",
              "Add a node as a learner", "peer-address", add),
    local_row(kServerAdmin.needs(command::Needs::kAllWrites), "raft|secret", 2, "7.0.0", "O(1)",
              "The peer secret that the cluster has generated", "", peer_secret),
    local_row(kLeaderAdmin, "raft|remove", 3, "7.0.0", "O(1), and as long as the change takes",
              "Remove a member", "id", change<replica::RemoveMember>),
    local_row(kLeaderAdmin, "raft|promote", 3, "7.0.0", "O(1), and until the learner has caught up",
              "Make a learner a voter", "id", change<replica::PromoteMember>),
    local_row(kLeaderAdmin, "raft|demote", 3, "7.0.0", "O(1), and as long as the change takes",
              "Make a member a read replica", "id", change<replica::DemoteMember>),
    local_row(kLeaderAdmin, "raft|move", 3, "7.0.0", "O(1), and until the site has caught up",
              "Move the voters and the leader to a site", "site", move_voters),
    local_row(kServerAdmin.with(kLoadingStale).as(command::Role::kTakeover), "raft|takeover", -2,
              "7.0.0", "O(N) where N is the number of members",
              "Go on without voters that are lost",
              "[YES] [PLAN plan] [GIVEUP id [id ...]] [YIELD cluster]", take_over),
    local_row(kLeaderAdmin, "raft|transfer", -2, "7.0.0", "O(1), and as long as it takes",
              "Hand leadership over", "[id]", change<replica::TransferLeadership>),
    local_row(kLeaderAdmin, "raft|check", 2, "7.0.0", "O(N) where N is the size of the data",
              "Compare the state of all members", "", check),
    local_row(kServerAdmin, "raft|snapshot", 2, "7.0.0",
              "O(N) where N is what changed since the last checkpoint", "Take a checkpoint now", "",
              snapshot),
    local_row(kServerAdmin.needs(command::Needs::kAllWrites, &kStaleBackupWaiver), "raft|backup",
              -3, "7.0.0", "O(N) where N is the size of the data",
              "Copy a checkpoint to a folder of the server's machine", "name [STALE]", backup),
    local_row(kServerAdmin.with(kLoadingStale | command::kFlagNoMulti)
                  .as(command::Role::kArchive)
                  .needs(command::Needs::kAllWrites, &kArchiveWaiver),
              "raft|archive", -4, "7.0.0", "O(N) where N is the size of the reply",
              "Serve an archive of the log", "action argument [argument ...]", serve_archiver),
    command::mvcc::kImportRow,
    help_row(kServerAdmin, "raft|help", "7.0.0", show_help<kRaftHelp>),
};

}  // namespace

std::span<const CommandSpec> raft_commands() {
  return kRaftRows;
}

}  // namespace kvorum::server
