// The commands in the log that concern caches. Clients cannot send them. Since feature level 11.
//   CACHEOPTIONS report        see cache_reports.h
//   COUNTCACHE keys            counts about so many keys of a database that has become a cache
//   EVICT revision key*        the leader's victims, chosen in a state with this revision
//
// EVICT passes over a key that may not be evicted any more, or whose cache has room by now. So a
// late or repeated one does no harm. A key that has changed since is spared too, unless its cache
// is overflowing: otherwise a key that grows all the time would never go.
#pragma once

#include <span>
#include <string_view>

#include "command/spec.h"

namespace kvorum::command {

// Redis' words, which clients look for.
inline constexpr std::string_view kCacheIsFull =
    "OOM command not allowed when used memory > 'maxmemory'.";

// Whether the call adds data to a cache that is over its limit, and has nothing left to evict.
// `args` are qualified.
bool adds_to_full_cache(Keyspace& keys, const CommandSpec& spec, Args args);

std::span<const CommandSpec> cache_commands();

}  // namespace kvorum::command
