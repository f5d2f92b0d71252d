#include "server/failed_logins.h"

#include <arpa/inet.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <string>

#include "base/splitmix64.h"
#include "net/address.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::seconds kFailureTime{1};
constexpr int kFailuresAtOnce = 10;
constexpr std::chrono::minutes kLoginWarningPeriod{1};

// The address without its port. Whoever has one IPv6 address usually has all 2^64 of its network,
// so only the network counts.
std::string origin_of(std::string_view peer) {
  std::string host(net::without_port(peer));
  if (!host.starts_with('[')) return host;
  in6_addr address{};
  const std::string text = host.substr(1, host.find_first_of("%]") - 1);
  if (inet_pton(AF_INET6, text.c_str(), &address) != 1) return host;
  return {reinterpret_cast<const char*>(&address), sizeof(address) / 2};
}

}  // namespace

bool FailedLogins::Gate::is_open_for(const Attempt& attempt, Monotonic now) {
  if (now < first_until && first_since < attempt.since) return false;
  const bool open = forgotten_at - now <= (kFailuresAtOnce - 1) * kFailureTime;
  first_since = attempt.since;
  first_until = open ? Monotonic(0) : now + kAskPeriodMax;
  return open;
}

void FailedLogins::Gate::note_failure(Monotonic now) {
  forgotten_at = std::max(forgotten_at, now) + kFailureTime;
}

uint64_t FailedLogins::mix(uint64_t seed, std::string_view text) const {
  uint64_t state = salt_ ^ seed;
  state = splitmix64(state);
  for (const char c : text) {
    state ^= static_cast<unsigned char>(c);
    state = splitmix64(state);
  }
  return state;
}

FailedLogins::Attempt FailedLogins::begin(const Login& login, Monotonic now) const {
  Attempt attempt;
  attempt.address_gate = mix(0, origin_of(login.peer));
  if (login.user) attempt.user_gate = mix(attempt.address_gate, *login.user);
  // Zero marks a free place among the wrong passwords.
  attempt.password = static_cast<uint32_t>(mix(0, login.password_hash)) | 1;
  attempt.right = login.right;
  attempt.since = now;
  return attempt;
}

FailedLogins::Gate* FailedLogins::find(uint64_t key) {
  if (gates_.empty()) return nullptr;
  for (Gate& gate : std::span(gates_).subspan(key % kSets * kGatesEach, kGatesEach)) {
    if (gate.key == key) return &gate;
  }
  return nullptr;
}

FailedLogins::Gate& FailedLogins::find_or_add(uint64_t key) {
  if (Gate* gate = find(key)) return *gate;
  gates_.resize(kSets * kGatesEach);
  const auto set = std::span(gates_).subspan(key % kSets * kGatesEach, kGatesEach);
  Gate& gate = *std::ranges::min_element(set, {}, &Gate::forgotten_at);
  gate = Gate{.key = key};
  return gate;
}

bool FailedLogins::passes_user_gate(const Attempt& attempt, Monotonic now) {
  if (!attempt.user_gate) return true;
  Gate* gate = attempt.right ? find(*attempt.user_gate) : &find_or_add(*attempt.user_gate);
  if (gate == nullptr) return true;
  auto& wrong = gate->wrong_passwords;
  auto known = std::ranges::find(wrong, attempt.password);
  if (known == wrong.end()) {
    if (!gate->is_open_for(attempt, now)) return false;
    if (attempt.right) return true;
    gate->note_failure(now);
    *--known = attempt.password;
  }
  std::rotate(wrong.begin(), known, known + 1);
  return true;
}

bool FailedLogins::passes(Attempt& attempt, Monotonic now) {
  const std::lock_guard lock(mutex_);
  if (!passes_user_gate(attempt, now)) return false;
  attempt.user_gate.reset();
  if (attempt.right) return true;
  Gate& gate = find_or_add(attempt.address_gate);
  if (!gate.is_open_for(attempt, now)) return false;
  gate.note_failure(now);
  return true;
}

bool FailedLogins::should_warn(const Attempt& attempt, Monotonic now) {
  const std::lock_guard lock(mutex_);
  Gate* gate = find(attempt.address_gate);
  if (gate == nullptr || now < gate->warns_at) return false;
  gate->warns_at = now + kLoginWarningPeriod;
  return true;
}

}  // namespace kvorum::server
