#include "server/client/dispatch/dry_runs.h"

#include <algorithm>
#include <string>
#include <utility>

#include "command/brief.h"
#include "command/dry_run.h"
#include "server/command_limits.h"

namespace kvorum::server {

namespace {

constexpr size_t kDryRunArgumentsMax = 32;
constexpr size_t kDryRunReplyBytesMax = 64 << 10;
constexpr uint32_t kDryRunSkipsMax = 63;
// Far more than are usually in flight.
constexpr uint64_t kJudgedWritesMin = 2048;

}  // namespace

// A write whose outcome is open comes before the later ones of its connection, if it happens.
bool DryRuns::applies_to(const Session& session, const Call& call) const {
  const replica::NodeState& state = context_.node.state;
  return state.alone.load() && !batcher_.has_open_outcome() && !session.running &&
         !state.notifies_misses.load(std::memory_order_relaxed) &&
         call.args.size() <= kDryRunArgumentsMax && has_flag(*call.spec, command::kFlagWrite) &&
         command::is_brief(*call.spec, call.args);
}

// Judges by the revisions that the last writes have made. That needs no view, and views would keep
// the store from its brief transactions.
bool DryRuns::most_changed_nothing() {
  if (writes_ < kJudgedWritesMin) return false;
  const uint64_t revision = context_.node.state.revision.load(std::memory_order_relaxed);
  return revision - std::exchange(revision_, revision) < std::exchange(writes_, 0) / 2;
}

bool DryRuns::attempt(Session& session, const Call& call) {
  if (skips_ == kDryRunSkipsMax && !most_changed_nothing()) return false;
  if (!applies_to(session, call)) return false;
  const CommandLimits& own = context_.limits(context_.feature_level());
  const command::DryRunContext limits{reader_.now(answers_.lap()), own.arguments().value_bytes_max,
                                      own.work()};
  std::string& out = answers_.output(session);
  const size_t reply_at = out.size();
  bool unchanged = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    out.resize(reply_at);
    resp::ReplyWriter reply(out, session.protocol, reply_at + kDryRunReplyBytesMax);
    unchanged = command::changes_nothing(*call.spec, call.args, view, limits, reply);
  });
  if (!unchanged || !whole) {
    out.resize(reply_at);
    skips_left_ = skips_;
    skips_ = std::min(2 * skips_ + 1, kDryRunSkipsMax);
    return false;
  }
  skips_ = 0;
  answers_.account(session, call, std::string_view(out).substr(reply_at));
  return true;
}

}  // namespace kvorum::server
