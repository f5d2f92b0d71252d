#include "server/client/dispatch/rider_answers.h"

#include <memory>
#include <utility>

#include "server/client/delivery/client_tracking.h"
#include "server/reads/read_rules.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kRiderWithoutLeader =
    "CLUSTERDOWN there is no leader; nothing was read, try again";
constexpr std::string_view kRiderFailed =
    "TRYAGAIN the writes around this read were not answered; nothing was read, try again";

WriteReply with_bytes(WriteReply reply, std::string bytes) {
  const auto both = std::make_shared<std::pair<std::string, std::shared_ptr<const void>>>(
      std::move(bytes), std::move(reply.owner));
  reply.bytes = both->first;
  reply.owner = both;
  return reply;
}

WriteReply with_error(WriteReply reply, std::string_view error) {
  std::string bytes;
  resp::ReplyWriter(bytes, resp::Protocol::kResp2).error(error);
  reply.failed = true;
  reply.scripts = nullptr;
  return with_bytes(std::move(reply), std::move(bytes));
}

}  // namespace

std::optional<WriteReply> RiderAnswers::replacement(Session& session, const WriteReply& reply) {
  if (const std::string error = gate_.rider_refusal(session, reply); !error.empty()) {
    return with_error(reply, error);
  }
  if (!reply.failed) return std::nullopt;
  if (session.consistency == Consistency::kEventual) {
    const std::string stale = staleness(session, context_.node.state, context_.node.clock);
    if (!stale.empty()) return with_error(reply, stale);
    if (std::optional<WriteReply> again = read_again(session, reply)) return again;
  }
  return with_error(reply,
                    reply.bytes.starts_with("-CLUSTERDOWN") ? kRiderWithoutLeader : kRiderFailed);
}

// An eventual read needs no leader. But it must not see the later writes of its connection.
std::optional<WriteReply> RiderAnswers::read_again(const Session& session,
                                                   const WriteReply& failed) {
  const command::Rider& rider = (*failed.riders)[failed.rider];
  WriteReply again = failed;
  std::string bytes;
  resp::ReplyWriter reply(bytes, rider.protocol, short_reads_.reply_bytes_here());
  answers_.forget_lap();
  const ShortReads::Looked looked = short_reads_.read(session, [&](command::Keyspace& keys) {
    const storage::AppliedState& state = keys.view().applied_state();
    const storage::Proposer* own = state.find_proposer(context_.node.identity.node);
    if (own != nullptr && own->index > failed.unexecuted_at) return reply.leave_out();
    bytes.clear();
    again.element_ends.clear();
    again.reached = {state.revision};
    if (rider.transaction) reply.array(rider.end - rider.first);
    for (size_t number = rider.first; number < rider.end; ++number) {
      const command::CommandSpec& spec = failed.riders->command(number, args_);
      // Its keys would not be tracked.
      if (runs_script(spec) && session.tracking != nullptr) return reply.leave_out();
      command::run_read(command::read_of(spec), keys, args_, reply);
      again.element_ends.push_back(bytes.size());
    }
  });
  short_reads_.misses().forget();
  if (looked != ShortReads::Looked::kWhole || reply.incomplete()) return std::nullopt;
  again.failed = false;
  again.element_changes.assign(again.element_ends.size(), 0);
  return with_bytes(std::move(again), std::move(bytes));
}

void RiderAnswers::account(Session& session, const WriteReply& reply) {
  const command::CommandSpec& spec =
      reply.riders->command((*reply.riders)[reply.rider].first, args_);
  context_.stats.keyspace_hits += reply.hits;
  context_.stats.keyspace_misses += reply.misses;
  answers_.account(session, {&spec, args_}, reply.bytes, reply.elapsed);
  if (session.tracking == nullptr || reply.failed) return;
  tracking_.note_read(session, spec, args_, last_change_of(reply.reached.revision));
}

}  // namespace kvorum::server
