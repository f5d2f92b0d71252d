// Counters: what the DNS port has done, for the metrics. Only the DNS thread writes them, so
// counting needs no locked instruction. Any thread reads them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

namespace kvorum::dns {

class Counter {
 public:
  void add(uint64_t count = 1) { value_.store(get() + count, std::memory_order_relaxed); }
  uint64_t get() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

struct ResponseCode {
  uint16_t number;
  std::string_view name;
};
inline constexpr ResponseCode kResponseCodes[] = {
    {0, "NOERROR"},  {1, "FORMERR"},  {2, "SERVFAIL"},  {3, "NXDOMAIN"}, {4, "NOTIMP"},
    {5, "REFUSED"},  {6, "YXDOMAIN"}, {7, "YXRRSET"},   {8, "NXRRSET"},  {9, "NOTAUTH"},
    {10, "NOTZONE"}, {16, "BADVERS"}, {23, "BADCOOKIE"}};

struct Counters {
  using ByCode = std::array<Counter, std::end(kResponseCodes)[-1].number + 1>;

  Counter udp_requests;
  Counter tcp_requests;
  ByCode responses;  // except to updates
  ByCode updates;
  Counter limited;  // dropped or challenged
  Counter dropped_by_limit;
  Counter dropped_by_overload;
  Counter axfr;
  Counter ixfr;
};

}  // namespace kvorum::dns
