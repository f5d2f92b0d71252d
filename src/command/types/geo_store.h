// The options of GEOSEARCH and its relatives, and how they store what they find.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "command/geo/search_area.h"
#include "command/types/zset_common.h"

namespace kvorum::command {

enum class GeoSort : uint8_t { kNone, kNearestFirst, kFarthestFirst };

struct GeoSearch {
  SearchArea area;
  double unit = 1;     // of distances, in meters
  uint64_t count = 0;  // 0: no limit
  bool any = false;    // end after `count` members, even if others are closer
  GeoSort sort = GeoSort::kNone;
  bool with_distance = false;
  bool with_hash = false;
  bool with_position = false;
  std::optional<std::string_view> store_at = {};
  bool store_distances = false;
};

// Stores the matches in `set` at `search.store_at`, and replies with their number. Examining an
// element counts as `reads_each` for storage.max_bulk_rows.
void store_matches(Keyspace& keys, SortedSet& set, const GeoSearch& search, uint64_t reads_each,
                   const EventKind& event, ReplyWriter& reply);

}  // namespace kvorum::command
