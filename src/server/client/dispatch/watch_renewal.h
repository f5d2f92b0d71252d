// WatchRenewal: checks the watched keys of a loop's sessions while many keys are being removed. The
// record of removals is short (state/removals.h), and a key that is checked in time never needs the
// part that the record has forgotten. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "server/client/dispatch/short_reads.h"
#include "server/session/session_table.h"

namespace kvorum::server {

class WatchRenewal {
 public:
  WatchRenewal(const SessionTable& sessions, ShortReads& short_reads)
      : sessions_(sessions), short_reads_(short_reads) {}

  // Call this when the session has begun to watch keys.
  void add(Session& session);
  // Call this several times a second.
  void tick();
  // Forgets the sessions that watch nothing any more, and returns the others.
  std::vector<Session*> watching_sessions();

 private:
  const SessionTable& sessions_;
  ShortReads& short_reads_;
  std::vector<SessionReference> listed_;
  uint64_t removals_ = 0;  // Removals::count() at the last renewal
};

}  // namespace kvorum::server
