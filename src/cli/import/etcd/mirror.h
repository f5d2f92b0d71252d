// Mirror: the copy of etcd's keys in the target. Main thread only.
#pragma once

#include <memory>
#include <string>

#include "cli/import/etcd/view.h"
#include "cli/import/source.h"

namespace kvorum::import::etcd {

// Begins the position while the target equals no revision.
inline constexpr std::string_view kNoRevision = "copying ";

class Mirror {
 public:
  virtual ~Mirror() = default;

  // What the target has stored last, in this process or an earlier one. Empty in a new import.
  virtual const std::string& position() const = 0;
  // A position of no revision continues with this, to identify the source.
  void set_origin(const std::string& origin) { origin_ = origin; }

  // Makes the target equal to the view. Returns the number of keys.
  virtual Result<uint64_t> copy(View& view) = 0;
  virtual Status verify(View& view) = 0;
  // Copies the leases. The target must equal the view.
  virtual Status finish(View& view) = 0;

  // Queues a put or a deletion.
  virtual Status add(const KeyValue& change) = 0;
  virtual bool empty() const = 0;
  virtual bool full() const = 0;
  // Executes the queued changes and stores the position, atomically.
  virtual Status commit(const std::string& position) = 0;

 protected:
  std::string interim_position() const { return std::string(kNoRevision) + origin_; }

 private:
  std::string origin_;
};

// For `versioned`, or for the Redis database of `target` if that is null.
std::unique_ptr<Mirror> make_mirror(Target& target, VersionedTarget* versioned, Progress& progress,
                                    Report& report);

}  // namespace kvorum::import::etcd
