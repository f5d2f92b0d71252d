// FailedLogins: limits password guessing across all connections and ports of a node. Any thread.
//
// A login passes two gates. Each lets ten failures through at once, and then one a second:
// 1. The gate of its address and user limits guesses. Right passwords wait here too, or a missing
//    reply would reveal a wrong one. A wrong password that was tried before is no guess, and skips
//    this gate, so a client with an outdated password delays no right one.
// 2. The gate of its address limits the replies to failed logins. A user that does not exist looks
//    like a wrong password, and has no first gate.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "base/clock.h"

namespace kvorum::server {

class FailedLogins {
 public:
  // Those who wait must ask again at least this often to keep their turn.
  static constexpr std::chrono::milliseconds kAskPeriodMax{500};

  struct Login {
    std::string_view peer;                 // an address with its port, as in CLIENT LIST
    std::optional<std::string_view> user;  // nullopt if there is no such user
    std::string_view password_hash;
    bool right = false;
  };
  // A login on its way through the gates.
  struct Attempt {
    uint64_t address_gate = 0;
    std::optional<uint64_t> user_gate;  // nullopt once it is passed
    uint32_t password = 0;
    bool right = false;
    Monotonic since{0};
  };

  explicit FailedLogins(uint64_t salt) : salt_(salt) {}

  Attempt begin(const Login& login, Monotonic now) const;
  // Whether the login may be answered now. If not, ask again; the oldest attempt passes first.
  bool passes(Attempt& attempt, Monotonic now);
  // True at most once a minute for an address whose attempts wait.
  bool should_warn(const Attempt& attempt, Monotonic now);

 private:
  // Memory is fixed: a new gate replaces the one of its set that has the fewest recent failures.
  static constexpr size_t kSets = 2048;
  static constexpr size_t kGatesEach = 8;

  struct Gate {
    bool is_open_for(const Attempt& attempt, Monotonic now);
    void note_failure(Monotonic now);

    uint64_t key = 0;
    Monotonic forgotten_at{0};  // each failure adds a second
    // When the oldest attempt that waits here began, and until when it counts as waiting.
    Monotonic first_since{0};
    Monotonic first_until{0};
    Monotonic warns_at{0};
    std::array<uint32_t, 8> wrong_passwords{};  // the latest first
  };

  uint64_t mix(uint64_t seed, std::string_view text) const;
  Gate* find(uint64_t key);
  Gate& find_or_add(uint64_t key);
  bool passes_user_gate(const Attempt& attempt, Monotonic now);

  const uint64_t salt_;
  std::mutex mutex_;
  std::vector<Gate> gates_;  // empty until the first failure
};

}  // namespace kvorum::server
