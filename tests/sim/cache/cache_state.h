// Checks of what one node has stored about the cache. They throw Violation.
#pragma once

namespace kvorum::sim {

class Node;
class World;

// At any time: the index agrees with a recount of the keys, no other database has an index, and the
// history has no change that the database had as a cache.
void check_cache(World& world, Node& node);
// Some time after the last write: besides, all keys are counted, the cache is within its limit or
// has nothing to evict, and earlier indexes have left no rows.
void check_calm_cache(World& world, Node& node);

}  // namespace kvorum::sim
