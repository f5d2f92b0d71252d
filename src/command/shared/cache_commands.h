// The commands in the log that concern caches. Clients cannot send them. Since feature level 11.
//   CACHEOPTIONS report           see cache_reports.h
//   COUNTCACHE keys               counts about so many keys of a database that has become a cache
//   EVICT revision key*           the leader's victims, chosen in a state with this revision
//   EVICTTO bytes revision key*   the same with a lower limit, for short disks. Since level 12
#pragma once

#include <span>
#include <string_view>

#include "command/spec.h"

namespace kvorum::command {

// Redis' words, which clients look for.
inline constexpr std::string_view kCacheIsFull =
    "OOM command not allowed when used memory > 'maxmemory'.";

inline constexpr std::string_view kValueExceedsCache =
    "OOM command not allowed when used memory > 'maxmemory'. The value alone exceeds the limit of "
    "the cache, so nothing was done: raise the limit";

// Whether the call adds data to a cache that is over its limit, and has nothing left to evict.
// `args` are qualified.
bool adds_to_full_cache(Keyspace& keys, const CommandSpec& spec, Args args);

std::span<const CommandSpec> cache_commands();

}  // namespace kvorum::command
