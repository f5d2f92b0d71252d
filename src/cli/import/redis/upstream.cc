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
  if (state->master) lineage_->master = state->master->text();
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
  const auto state = trusted_ ? server_.replication() : look();
  if (!state) return tl::unexpected(state.error());
  if (detached_) return may_lack_writes(kSourceDetached);
  // A master also changes its id when it creates or drops its backlog.
  replaced_ = (state->master || lineage_->of_replica) && lineage_->id != "?" &&
              !state->continues(lineage_->id);
  if (replaced_) return fail("{}", kSourceReplaced);
  if (!state->id.empty()) lineage_->id = state->id;
  lineage_->of_replica = state->master.has_value();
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
    if (!next || !next->has_offset || next->id != state.id || links == kChainLinksMax) {
      return std::nullopt;
    }
    if (next->detached) {
      return fail("the source follows {}, a replica without its master", state.master->text());
    }
    state = std::move(*next);
  }
  return state.offset;
}

Status Upstream::check_former_master(const ReplicationState& promoted) const {
  if (trusted_ || lineage_->master == "?") return ok();
  const auto address = net::parse_address(lineage_->master);
  if (!address) return ok();
  const auto former = server_.replication_of(*address, kFormerMasterWait);
  const auto is_former = [&address](const std::string& replica) {
    return replica.starts_with(fmt::format("ip={},port={},", address->host, address->port));
  };
  if (former && !former->has_offset && std::ranges::none_of(promoted.replicas, is_former)) {
    return may_lack_writes(
        fmt::format("the source has left its master {}, which still runs and cannot be asked",
                    address->text()));
  }
  if (!former || former->id != promoted.former_id || former->offset < promoted.former_end) {
    return ok();
  }
  return may_lack_writes(
      fmt::format("the source has left its master {}, which has continued", address->text()));
}

}  // namespace kvorum::import::redis
