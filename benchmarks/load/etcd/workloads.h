// Workload: what each client of etcd_load asks next, and what the reply must be. A wrong reply ends
// the program, so that it never counts. Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "benchmarks/load/etcd/link.h"

namespace kvorum::benchmarks {

struct WorkloadOptions {
  std::string name = "put";
  size_t clients = 1;
  std::string prefix = "/registry/pods/";
  uint64_t keys = 10'000;
  size_t value_bytes = 256;
  uint64_t first = 0;  // the key at which a list begins
  uint64_t limit = 0;  // of a list; 0: none
  uint64_t seed = 1;
};

// Numbered keys below a prefix, and values that cannot be compressed.
class Data {
 public:
  static constexpr size_t kPrefixBytesMax = kKeyBytes - 10;
  static constexpr size_t kValueBytesMax = size_t{1} << 20;

  explicit Data(const WorkloadOptions& options);

  // Each result is valid until the next call of the same function.
  const std::string& key(uint64_t number);
  const std::string& new_value(std::string_view key);

  uint64_t random_number();
  const std::string& prefix_end() const { return prefix_end_; }
  // Whether the reply has this many values, each of the right key and size.
  bool has_values(const Reply& reply, size_t count) const;

 private:
  const std::string prefix_;
  const size_t value_bytes_;
  std::string prefix_end_;
  uint64_t random_;
  std::string noise_;
  std::string key_;
  std::string value_;
};

class Workload {
 public:
  virtual ~Workload() = default;

  // Valid until the next call. Nothing if the client's work is done.
  virtual std::optional<Request> next(size_t client) = 0;
  // For the reply to the client's last request, unless that has failed.
  virtual bool is_right(size_t client, const Reply& reply) = 0;
  virtual void on_failed(size_t /*client*/) {}
  // Whether the requests are by now those that are to be measured.
  virtual bool is_warm() const { return true; }
};

std::vector<std::string> workload_names();
// Both arguments must outlive the result.
std::unique_ptr<Workload> new_workload(const WorkloadOptions& options, Data& data);

}  // namespace kvorum::benchmarks
