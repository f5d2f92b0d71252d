// View: the keys of etcd at one revision, in a cluster or in a snapshot file. Main thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::import::etcd {

inline constexpr int64_t kLeaseSecondsMax = 9'000'000'000;  // etcd's own limit
inline constexpr size_t kConcurrentLeasesMax = 100;         // for View::leases()

// etcd's mvccpb.KeyValue. Points into the bytes that it was parsed from.
struct KeyValue {
  static Result<KeyValue> parse(std::string_view bytes);

  std::string_view key;
  std::string_view value;
  int64_t create_revision = 0;
  int64_t revision = 0;  // of the last change
  int64_t version = 0;   // 1 for a new key, 0 for a deleted one
  int64_t lease = 0;     // 0 if there is none
};

struct Lease {
  int64_t id = 0;
  int64_t granted_seconds = 0;
  int64_t seconds_left = 0;  // 0 if it has ended
};

using Page = std::span<const KeyValue>;
using VisitPage = std::function<Status(Page page)>;

class View {
 public:
  virtual ~View() = default;

  // Visits all keys in order, until the first failure. No page is empty.
  virtual Status scan(const VisitPage& visit) = 0;
  virtual int64_t revision() const = 0;
  // Leases have no revisions, so these show the present. The ids include those of leases without
  // keys.
  virtual Result<std::vector<int64_t>> lease_ids() = 0;
  virtual Result<std::vector<Lease>> leases(std::span<const int64_t> ids) = 0;
};

}  // namespace kvorum::import::etcd
