#include "cli/import/etcd/mirror.h"

#include "cli/import/etcd/redis_mirror.h"
#include "cli/import/etcd/versioned_mirror.h"

namespace kvorum::import::etcd {

std::unique_ptr<Mirror> make_mirror(Target& target, VersionedTarget* versioned, Progress& progress,
                                    Report& report) {
  if (versioned != nullptr) return std::make_unique<VersionedMirror>(*versioned, progress, report);
  return std::make_unique<RedisMirror>(target, progress, report);
}

}  // namespace kvorum::import::etcd
