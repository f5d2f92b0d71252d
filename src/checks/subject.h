// Subject: the checks and stored states of one instance, and the rules for what to write about
// them. No I/O; the checker's thread. A write stays wanted until its event arrives, so a write that
// was refused, or whose outcome is unknown, is simply planned again.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "checks/plan.h"
#include "client/change.h"
#include "client/registry/record.h"

namespace kvorum::checks {

inline constexpr Monotonic kNever = Monotonic::max();
// While a probe is not passing, a new output reaches the cluster within this time.
inline constexpr Monotonic kFailingOutputPeriod = std::chrono::seconds(30);

// An HTTP or TCP check.
struct Probe {
  client::Check check;
  client::Endpoint endpoint;
  uint64_t id = 0;      // 0: it is not scheduled
  bool is_new = false;  // the stored output is not about this definition
  // Nobody is known to have checked the stored state lately, so the first failure overrides it.
  bool doubts_state = false;
  uint64_t passes = 0;
  uint64_t failures = 0;
  std::string wanted{};  // the state to write
  Monotonic written_at{0};
};

class Subject {
 public:
  class Context {
   public:
    virtual ~Context() = default;
    virtual const Clock& clock() const = 0;
    virtual bool is_loading() const = 0;
    // Whether the states that are being loaded may be from before an outage.
    virtual bool doubts_loaded_states() const = 0;
    // Whether this checker probes and deregisters the record.
    virtual bool judges(const client::Record& record) const = 0;
    // Whether it notes failures, and removes the states of former checks.
    virtual bool keeps_tidy() const = 0;
    // How long a state with this health stays as it is, if only its output changes.
    virtual Monotonic output_period(client::Health health) const = 0;
    // Sets the id to 0.
    virtual void unschedule(Probe& probe) = 0;
  };

  struct Name {
    std::string key_of(std::string_view leaf) const;

    std::string_view prefix;
    std::string_view path;
  };

  explicit Subject(Context& context) : context_(context) {}

  // It replaces the record of the same key and element. New checks date from `revision`.
  void add(const client::Record& record, uint64_t revision);
  void remove(const client::Record& record, uint64_t revision);
  // Takes kSet and kRemove.
  void change_state(std::string_view leaf, const client::Change& change);
  void for_each_unscheduled(FunctionRef<void(Probe&, bool at_once)> visit);
  void count(Probe& probe, const client::CheckState& result);

  // When plan() has something to write.
  Monotonic due_at(const Name& name, Monotonic last_stall) const;
  Plan plan(const Name& name, Monotonic last_stall);
  void on_plan_failed();

  bool has_probes() const;

 private:
  struct Definition {
    client::Check::Kind kind;
    client::Health if_missing;
    size_t holder = 0;
    uint64_t revision = 0;  // the check did not exist before it
    Monotonic deregister_after{0};
    std::unique_ptr<Probe> probe{};
  };

  struct State {
    client::Health health;
    bool has_output = false;  // of a probe or a report
    bool awaits_result = false;
    bool is_stale = false;     // it is about an earlier instance or check
    bool was_offered = false;  // for removal, which the store declines if the instance exists
    uint64_t revision = 0;
    uint64_t output_hash = 0;
  };

  struct Leaf {
    bool has_state() const { return state && !state->is_stale; }
    client::Health health() const { return has_state() ? state->health : check->if_missing; }
    bool is_critical() const { return check && health() == client::Health::kCritical; }
    Probe* probe() const { return check ? check->probe.get() : nullptr; }

    std::optional<Definition> check;
    std::optional<State> state;
    Monotonic since{0};  // it is critical, or has no check
  };

  void define_checks(uint64_t revision);
  void define(Leaf& leaf, client::Check check, size_t holder, uint64_t revision);
  void undefine(Leaf& leaf, uint64_t revision);
  void note_failure(std::string_view output);
  Monotonic removal_at(const Name& name, std::string_view id, const Leaf& leaf) const;
  Monotonic deregistration_at(const Name& name, const Leaf& leaf, Monotonic last_stall) const;
  void require_same_instance(const Name& name, Plan& plan) const;
  void deregister(const Name& name, const client::Record& holder, Plan& plan) const;

  Context& context_;
  // There are several only by accident, or while a member of a set is being replaced.
  std::vector<const client::Record*> holders_;
  std::map<std::string, Leaf, std::less<>> leaves_;
  std::string wanted_failure_;
};

}  // namespace kvorum::checks
