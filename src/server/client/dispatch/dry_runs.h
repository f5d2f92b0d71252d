// DryRuns: answers a write that changes nothing, such as SET NX on a lock that is held, without a
// log entry and its sync. Only the only member of a cluster does this: any other would have to rely
// on clocks, which writes never do. Used by the loop's thread only.
#pragma once

#include <cstdint>

#include "server/client/dispatch/answers.h"
#include "server/reads/local_reader.h"
#include "server/writes/write_batcher.h"

namespace kvorum::server {

// Of a write, with the values that it handles.
inline constexpr uint64_t kDryRunBytesMax = 32 << 10;

class DryRuns {
 public:
  DryRuns(const LoopContext& context, LocalReader& reader, const WriteBatcher& batcher,
          Answers& answers)
      : context_(context), reader_(reader), batcher_(batcher), answers_(answers) {}

  // For a write that was checked. False: it must be logged.
  bool answer(Session& session, const Call& call) {
    ++writes_;
    if (!session.requests.empty()) return false;
    if (skips_left_ == 0) return attempt(session, call);
    --skips_left_;
    return false;
  }

 private:
  bool applies_to(const Session& session, const Call& call) const;
  bool most_changed_nothing();
  bool attempt(Session& session, const Call& call);

  const LoopContext& context_;
  LocalReader& reader_;
  const WriteBatcher& batcher_;
  Answers& answers_;
  // While dry runs fail, more and more writes between them are logged without one. Then they
  // pause, until most writes change nothing.
  uint32_t skips_ = 0;
  uint32_t skips_left_ = 0;
  uint64_t writes_ = 0;    // since they were last judged
  uint64_t revision_ = 0;  // at that time
};

}  // namespace kvorum::server
