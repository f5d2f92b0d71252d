// Writes: the writes of all clients, their answers, and checks of both. An acknowledged write must
// be executed once, an unanswered one at most once, a refused one never.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "tests/sim/clients/accounts.h"
#include "tests/sim/clients/lifetimes.h"
#include "tests/sim/clients/registrations.h"
#include "tests/sim/clients/scripts.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

// The last ones are fields of a hash.
inline constexpr size_t kCounters = 6;
inline constexpr const char* kHashOfCounters = "counters";
uint64_t counter_in(storage::View& view, size_t counter);
Words read_of_counter(size_t counter);
// 0 if there is none.
uint64_t number_in(std::string_view text);
uint64_t number_at(storage::View& view, std::string_view key);

struct Write {
  enum class Kind : uint8_t {
    kCount,
    kAppend,
    kCompareAndSet,
    kLock,
    kUnlock,
    kPair,
    kExpiring,
    kLasting,
    kTask
  };
  Kind kind = Kind::kCount;
  size_t number = 0;     // of the key
  uint64_t token = 0;    // kAppend: the appended text
  std::string expected;  // kCompareAndSet
  std::string value;     // kCompareAndSet
  uint64_t floor = 0;    // kCount, kPair: the value acknowledged before
  bool must_succeed = false;
  std::shared_ptr<const Task> task = nullptr;  // kTask
};

class Writes {
 public:
  explicit Writes(Simulation& simulation);

  // Returns a new random write, which the caller will send to `node`.
  Write draw(const Node& node);
  // Its command, or those of a transaction.
  std::vector<Words> commands_of(const Write& write);
  void answered(const Node& node, const Write& write, std::string_view reply);
  // The cluster's feature level does not allow it yet.
  void level_refusal(const Write& write);
  // From now on, every write at a member must succeed.
  void expect_success() { calm_ = true; }

  // The acknowledged value of a counter.
  uint64_t counter_floor(size_t number) const { return counters_[number].floor(); }
  Lifetimes& lifetimes() { return lifetimes_; }
  Scripts& scripts() { return scripts_; }
  Accounts& accounts() { return accounts_; }
  Registrations& registrations() { return registrations_; }
  // For a mutation: treats the writes of an entry as executed.
  void believe_done(std::string_view batch);
  // Checks the final state of `node` against all answers.
  void check_final_state(Node& node);

  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t errors() const { return errors_; }

 private:
  static constexpr uint64_t kTokensOfList = 64;

  struct Counter {
    uint64_t acknowledged = 0;
    uint64_t open = 0;  // pending, or with an unknown outcome
    uint64_t highest = 0;
    std::set<uint64_t> values;
    uint64_t floor() const { return std::max(acknowledged, highest); }
  };
  struct Token {
    Fate fate = Fate::kOpen;
    uint64_t length = 0;  // the list's length in the reply, if acknowledged
  };

  void settle(const Write& write, std::string_view reply);
  void failed(const Node& node, const Write& write, std::string_view error);
  void refused(const Write& write);
  void count(Counter& counter, uint64_t floor, std::string_view reply);
  void check_counter(std::string_view name, const Counter& counter, uint64_t value) const;
  void check_list(uint64_t list, std::string_view content);

  Simulation& simulation_;
  World& world_;
  Lifetimes lifetimes_;
  Scripts scripts_;
  Accounts accounts_;
  Registrations registrations_;
  bool calm_ = false;
  uint64_t last_token_ = 0;
  std::array<Counter, kCounters> counters_;
  Counter pair_;
  std::unordered_map<uint64_t, Token> tokens_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::map<size_t, std::string> registers_;             // the last known value
  std::set<std::pair<size_t, std::string>> succeeded_;  // register, and its previous value
  uint64_t acknowledged_ = 0;
  uint64_t errors_ = 0;
};

}  // namespace kvorum::sim
