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

// etcd's mvccpb.KeyValue. Points into the bytes that it was parsed from.
struct KeyValue {
  static Result<KeyValue> parse(std::string_view bytes);

  std::string_view key;
  std::string_view value;
  int64_t revision = 0;  // of the last change
  int64_t version = 0;   // 1 for a new key, 0 for a deleted one
  int64_t lease = 0;     // 0 if there is none
};

using Page = std::span<const KeyValue>;
using VisitPage = std::function<Status(Page page)>;

class View {
 public:
  virtual ~View() = default;

  // Visits all keys in order, until the first failure. No page is empty.
  virtual Status scan(const VisitPage& visit) = 0;
  // The seconds that each lease has left now; 0 if it has ended.
  virtual Result<std::vector<int64_t>> seconds_left(std::span<const int64_t> leases) = 0;
};

}  // namespace kvorum::import::etcd
