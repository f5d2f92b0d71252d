// RAFT ARCHIVE: what `kvorum backup` asks. A staleness is in milliseconds; -1: unknown.
//   REPORT name cluster index time [time of damage] -> cluster leads staleness knows-the-archive
//   LOG cluster term index offset  -> continues term index revision time staleness total bytes
//   END cluster                    -> like LOG, without entries
//   BASE cluster index [STALE]     -> handle term index revision keys time (name bytes)*
//   FILE handle number offset      -> bytes
//   DONE handle, FORGET name       -> OK
//   SCRUB cluster -> ticket; STORE ticket -> cluster staleness damaged scrub-ended inconclusive 1
// Without STALE, a base has every acknowledged write. STORE's last number says so: 1.1 lacks it.

#include "server/commands/archive_commands.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/parse_number.h"
#include "base/plain_name.h"
#include "command/acl/permissions.h"
#include "command/parse.h"
#include "replica/archive_feed.h"
#include "server/client/text.h"

namespace kvorum::server {

namespace {

using replica::ArchiveFeed;

// The words of a request after its action.
struct ArchiveCall {
  std::vector<std::string_view> texts;
  std::vector<uint64_t> numbers;
};

void write_unsigned(resp::ReplyWriter& reply, std::initializer_list<uint64_t> numbers) {
  for (const uint64_t number : numbers) reply.integer(static_cast<int64_t>(number));
}

void write_staleness(resp::ReplyWriter& reply, std::optional<Monotonic> staleness) {
  reply.integer(staleness ? std::chrono::ceil<std::chrono::milliseconds>(*staleness).count() : -1);
}

void write_from_feed(resp::ReplyWriter& reply, const ArchiveFeed::LogPiece& piece) {
  reply.array(8);
  write_unsigned(reply, {piece.continues ? 1U : 0U, piece.applied.term.value(),
                         piece.applied.index.value(), piece.revision, piece.time});
  write_staleness(reply, piece.staleness);
  write_unsigned(reply, {piece.block_bytes});
  reply.bulk(piece.bytes);
}

void write_from_feed(resp::ReplyWriter& reply, const ArchiveFeed::Base& base) {
  const storage::AppliedState& state = base.state;
  reply.array(6 + 2 * base.files.size());
  write_unsigned(reply, {base.handle, state.applied.term.value(), state.applied.index.value(),
                         state.revision, state.key_count, base.time});
  for (const storage::BackupSource::File& file : base.files) {
    reply.bulk(file.name);
    write_unsigned(reply, {file.bytes});
  }
}

void write_from_feed(resp::ReplyWriter& reply, const std::string& bytes) {
  reply.bulk(bytes);
}

constexpr std::string_view kFeedIsBusy = "TRYAGAIN too many requests of archivers are waiting";

template <class Request>
void ask_feed(ClientContext& client, Request request) {
  const Responder responder = client.reply_after_disk();
  request.done = [responder](const auto& result) {
    if (!result) return responder.error("TRYAGAIN " + result.error().message);
    responder.reply([&](resp::ReplyWriter& reply) { write_from_feed(reply, *result); });
  };
  if (!client.node().archive_feed->post(std::move(request))) responder.error(kFeedIsBusy);
}

void tell_feed(ClientContext& client, ArchiveFeed::Request request) {
  if (!client.node().archive_feed->post(std::move(request))) {
    return client.reply().error(kFeedIsBusy);
  }
  client.reply().ok();
}

// Answered here, so that a feed that is reading much does not make the node look dead.
void archive_report(ClientContext& client, const ArchiveCall& call) {
  NodeServices& node = client.node();
  const std::string_view name = call.texts[0];
  if (!is_backup_name(name)) {
    return client.reply().error(fmt::format("ERR an archive's name consists of {}", kBackupNameIs));
  }
  ArchiveFeed::Progress progress{{}, call.numbers[1], node.clock.monotonic()};
  if (call.texts[1] == node.identity.cluster) progress.index = raft::Index(call.numbers[0]);
  if (call.numbers.size() > 2) progress.damage_found = call.numbers[2];
  const auto archives = node.archive_feed->archives();
  const auto known = archives->find(std::string(name));
  // If it is dropped, the next one follows soon.
  (void)node.archive_feed->post(ArchiveFeed::Report{std::string(name), progress});
  resp::ReplyWriter& reply = client.reply();
  reply.array(4);
  reply.bulk(node.identity.cluster);
  reply.integer(node.state.leader.load() ? 1 : 0);
  write_staleness(reply, node.state.staleness(progress.heard));
  reply.integer(known != archives->end() && known->second.index ? 1 : 0);
}

void archive_forget(ClientContext& client, const ArchiveCall& call) {
  const std::string name(call.texts[0]);
  if (!client.node().archive_feed->archives()->contains(name)) {
    return client.reply().error("ERR no archive of this name has reported to this node");
  }
  tell_feed(client, ArchiveFeed::Report{name, std::nullopt});
}

void archive_end(ClientContext& client, const ArchiveCall&) {
  ask_feed(client, ArchiveFeed::ReadLog{});
}

void archive_log(ClientContext& client, const ArchiveCall& call) {
  const raft::EntryId after{raft::Term(call.numbers[0]), raft::Index(call.numbers[1])};
  ask_feed(client, ArchiveFeed::ReadLog{after, call.numbers[2], {}});
}

void archive_base(ClientContext& client, const ArchiveCall& call) {
  if (!call.texts.empty() && !same_word(call.texts[0], "stale")) {
    return client.reply().error(command::errors::kSyntax);
  }
  const uint64_t at_least = std::max(call.numbers[0], client.node().state.applied_index.load());
  ask_feed(client, ArchiveFeed::OpenBase{raft::Index(at_least), {}});
}

void archive_file(ClientContext& client, const ArchiveCall& call) {
  ask_feed(client, ArchiveFeed::ReadBase{call.numbers[0], call.numbers[1], call.numbers[2], {}});
}

void archive_done(ClientContext& client, const ArchiveCall& call) {
  tell_feed(client, ArchiveFeed::CloseBase{call.numbers[0]});
}

// The scrub also covers the checkpoint of an open base backup.
void archive_scrub(ClientContext& client, const ArchiveCall&) {
  write_unsigned(client.reply(), {client.node().state.scrub.request()});
}

void archive_store(ClientContext& client, const ArchiveCall& call) {
  const NodeServices& node = client.node();
  const replica::ScrubState& scrub = node.state.scrub;
  // Read first, because the scrubber writes it last.
  const bool ended = scrub.answered.load() >= call.numbers[0];
  resp::ReplyWriter& reply = client.reply();
  reply.array(6);
  reply.bulk(node.identity.cluster);
  write_staleness(reply, node.state.staleness(node.clock.monotonic()));
  for (const bool flag : {scrub.damaged.load(), ended, scrub.inconclusive.load(), true}) {
    reply.integer(flag ? 1 : 0);
  }
}

struct ArchiveAction {
  std::string_view name;
  std::string_view words;  // t: a text, n: a number, c: the id of this cluster
  void (*run)(ClientContext& client, const ArchiveCall& call);
  size_t optional_words = 0;  // at the end
};

constexpr ArchiveAction kArchiveActions[] = {
    {"report", "ttnnn", archive_report, 1},
    {"forget", "t", archive_forget},
    {"end", "c", archive_end},
    {"log", "cnnn", archive_log},
    {"base", "cnt", archive_base, 1},
    {"file", "nnn", archive_file},
    {"done", "n", archive_done},
    {"scrub", "c", archive_scrub},
    {"store", "n", archive_store},
};

Result<ArchiveCall> parse_archive_call(const ArchiveAction& action, command::Args words,
                                       std::string_view cluster) {
  if (words.size() > action.words.size() ||
      words.size() + action.optional_words < action.words.size()) {
    return fail("{}", command::errors::kSyntax);
  }
  ArchiveCall call;
  for (size_t i = 0; i < words.size(); ++i) {
    if (action.words[i] == 't') {
      call.texts.push_back(words[i]);
    } else if (action.words[i] == 'c') {
      if (words[i] != cluster) return fail("ERR this node is a member of cluster {}", cluster);
    } else if (!parse_number(words[i], call.numbers.emplace_back())) {
      return fail("{}", command::errors::kSyntax);
    }
  }
  return call;
}

}  // namespace

bool may_serve_stale(command::Args args) {
  return !same_word(args[2], "base") || args.size() != 5;
}

void serve_archiver(ClientContext& client, command::Args args) {
  const NodeServices& node = client.node();
  const Session& session = client.session();
  const command::CommandSpec& row = *node.table.find_name("raft|archive");
  if (!command::acl::reads_everything_with(session.account->user, row)) {
    return client.reply().error("NOPERM the log shows all keys, so the user needs %R~*");
  }
  const auto* action = std::ranges::find_if(
      kArchiveActions, [&](const ArchiveAction& each) { return same_word(args[2], each.name); });
  if (action == std::end(kArchiveActions)) return client.reply().error(command::errors::kSyntax);
  // A report shows no data, and must arrive before the first checkpoint after a start.
  if (session.login.provisional && action->run != archive_report) {
    return client.reply().error("TRYAGAIN this node does not know yet if a password is required");
  }
  // A checkpoint would have only a part of Redis' files, and nothing in it would say so.
  if (const replica::Loading& loading = node.state.loading;
      loading.prepares() && action->run != archive_report) {
    return client.reply().error(
        loading.refusal(node.state.applied_index.load(), node.clock.monotonic()));
  }
  const auto call = parse_archive_call(*action, args.subspan(3), node.identity.cluster);
  if (!call) return client.reply().error(call.error().message);
  action->run(client, *call);
}

}  // namespace kvorum::server
