// StoredTimeLag: keeps the lag of the cluster time (replica::PublishedTime) in the data folder, for
// the next incarnation. A stage for a thread that may wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/waker.h"
#include "node/folder/data_folder.h"
#include "replica/published_time.h"

namespace kvorum::server {

class StoredTimeLag final : public Stage {
 public:
  // Passes the stored lag to `time`.
  StoredTimeLag(const DataFolder& folder, replica::PublishedTime& time, Waker& waker);

  // Called regularly, by any thread.
  void look();
  bool drain() override;

 private:
  const DataFolder& folder_;
  const replica::PublishedTime& time_;
  Waker& waker_;
  std::atomic<uint64_t> stored_ms_;
  std::atomic<bool> outdated_{false};
};

}  // namespace kvorum::server
