#include "cli/import/redis/upstream.h"

#include <algorithm>

namespace kvorum::import::redis {

namespace {

constexpr cli::Millis kUpstreamPollInterval{100};
// A master that was replaced often hangs.
constexpr cli::Millis kFormerMasterWait{2000};
constexpr int kChainLinksMax = 16;
// A master sends this every 10 seconds by default, and replicas only pass it on. Every write is
// longer. So if it arrives alone, the whole chain works and no writes are queued behind it.
constexpr std::string_view kMasterPing = "*1\r\n$4\r\nping\r\n";
constexpr cli::Millis kMasterPingWaitMin{12'000};

bool got_only_a_ping(const ReplicationState& before, const ReplicationState& after) {
  return after.offset == before.offset + kMasterPing.size() && after.received <= after.offset;
}

}  // namespace

tl::unexpected<Error> may_lack_writes(std::string_view reason) {
  return fail(
      "{}, so writes may be missing. Repair the replication, or import the master. If the master "
      "is gone for good, add --source-detached",
      reason);
}

Result<ReplicationState> Upstream::look() {
  detached_ = false;
  if (trusted_) return ReplicationState();
  auto state = server_.replication();
  if (!state) return state;
  detached_ = state->detached;
  if (state->master) last_master_ = state->master;
  return state;
}

Status Upstream::await_link(Progress& progress) {
  for (const cli::Deadline deadline = cli::now() + patience_;;) {
    Status status = check_data();
    if (!detached_ || cli::now() >= deadline) return status;
    progress.show("waiting", kSourceDetached);
    cli::wait_readable({}, cli::now() + kUpstreamPollInterval);
  }
}

Status Upstream::await_writes(Progress& progress) {
  const Monotonic start = cli::now();
  std::optional<ReplicationState> before;
  Result<std::optional<uint64_t>> goal;
  while (true) {
    const auto state = look();
    if (!state) return tl::unexpected(state.error());
    if (!state->master) return check_former_master(*state);
    const bool continues = goal && before && !state->detached && state->id == before->id;
    if (!continues) goal = offset_of_master(*state);
    std::string reason = "the source is behind its master";
    cli::Millis patience = patience_;
    if (!goal) {
      reason = goal.error().message;
    } else if (*goal) {
      if (state->offset >= **goal) return ok();
    } else {
      if (continues && got_only_a_ping(*before, *state)) return ok();
      reason = "the source's master cannot be asked, and is silent or still sends writes";
      patience = std::max(patience, kMasterPingWaitMin);
    }
    if (cli::now() >= start + patience) return may_lack_writes(reason);
    progress.show("waiting", reason);
    before = *state;
    cli::wait_readable({}, cli::now() + kUpstreamPollInterval);
  }
}

Status Upstream::check_data() {
  const auto state = look();
  if (!state) return tl::unexpected(state.error());
  if (state->detached) return may_lack_writes(kSourceDetached);
  // A master also changes its id when it creates or drops its backlog.
  if (state->master && !checked_id_.empty() && !state->continues(checked_id_)) {
    return fail("{}", kSourceReplaced);
  }
  checked_id_ = state->id;
  return ok();
}

Status Upstream::check_chain() {
  const auto state = look();
  if (!state) return tl::unexpected(state.error());
  if (!state->master) return check_former_master(*state);
  const auto offset = offset_of_master(*state);
  return offset ? ok() : may_lack_writes(offset.error().message);
}

Result<std::optional<uint64_t>> Upstream::offset_of_master(ReplicationState state) const {
  if (state.detached) return fail("{}", kSourceDetached);
  for (int links = 0; state.master; ++links) {
    auto next = server_.replication_of(*state.master, patience_);
    // From here, the address may lead to an unrelated server.
    if (!next || next->id != state.id || links == kChainLinksMax) return std::nullopt;
    if (next->detached) {
      return fail("the source follows {}, a replica without its master", state.master->text());
    }
    state = std::move(*next);
  }
  return state.offset;
}

Status Upstream::check_former_master(const ReplicationState& promoted) const {
  if (!last_master_) return ok();
  const auto former = server_.replication_of(*last_master_, kFormerMasterWait);
  if (!former || former->id != promoted.former_id || former->offset < promoted.former_end) {
    return ok();
  }
  return may_lack_writes(
      fmt::format("the source has left its master {}, which has continued", last_master_->text()));
}

}  // namespace kvorum::import::redis
