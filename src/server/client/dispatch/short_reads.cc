#include "server/client/dispatch/short_reads.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/client/loops.h"
#include "server/client_memory.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kLongReadOverdue =
    "TRYAGAIN other reads of very many elements took longer than server.request_timeout_ms; "
    "nothing was read, try again or read less at once";

}  // namespace

std::string_view refusal_of(const LongRead& read, const replica::NodeState& state) {
  if (read.outcome == LongRead::Outcome::kViewLost) return why_view_is_lost(state);
  return read.outcome == LongRead::Outcome::kOverdue ? kLongReadOverdue : std::string_view();
}

ShortReads::ShortReads(const LoopContext& context, LocalReader& reader, Answers& answers)
    : context_(context),
      reader_(reader),
      answers_(answers),
      misses_(context.node.state, context.loops),
      random_(context.node.clock.wall_us() + context.number) {}

void ShortReads::set_limits(command::Keyspace& keys, const Session& session) {
  keys.set_work_limits(context_.limits(keys.feature_level()).work());
  keys.script().user = session.account->in_scripts();
  keys.set_uses(&context_.node.state.key_uses, !session.info.no_touch);
  budget_.limit(keys);
}

size_t ShortReads::reply_bytes_here() const {
  constexpr size_t kBytesMax = 4 << 20;
  return std::min(kBytesMax, context_.limits(context_.feature_level()).reply_bytes());
}

bool ShortReads::pass_on(Session& session, std::unique_ptr<LongRead> read) {
  auto waits = std::make_shared<const bool>(true);
  read->loop = &context_.mailbox;
  read->session = session.reference();
  read->client = waits;
  read->account = session.account;
  read->since = context_.node.clock.monotonic();
  read->protocol = session.protocol;
  read->touches = !session.info.no_touch;
  if (!context_.node.long_reads.post(std::move(read))) return false;
  CHECK(session.requests.empty(), "a long read overtakes a request");
  hold_up(session).local->long_read = std::move(waits);
  return true;
}

}  // namespace kvorum::server
