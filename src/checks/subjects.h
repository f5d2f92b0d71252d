// Subjects: those records of the registry that have probes or await a write, in the order in which
// they need one. The others take no memory here. No I/O; the registry's thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "checks/subject.h"
#include "client/registry/registry.h"

namespace kvorum::checks {

class Probes {
 public:
  virtual ~Probes() = default;
  // Returns an id that is never 0, and never used again.
  virtual uint64_t add(const client::Check& check, const client::Endpoint& endpoint,
                       bool at_once) = 0;
  virtual void remove(uint64_t id) = 0;
};

// The leader probes and deregisters what has no agent, and keeps all states tidy. An agent does the
// first two for what it has registered.
struct Duty {
  std::optional<std::string> agent_of{};  // a node; nothing for the leader
  std::string fence_token{};              // of the leader
  // No other checker has been at work since this process began.
  bool follows_restart = false;
  // Its keys are only in memory, so writing each new output costs nothing.
  bool has_local_keys = false;
};

class Subjects final : private client::Registry::Observer, private Subject::Context {
 public:
  // Without `probes`, HTTP and TCP checks do not run.
  Subjects(client::Registry& registry, const Clock& clock, Probes* probes, Duty duty);
  ~Subjects() override { registry_.end_observing(*this); }

  // As for a LiveRegistry::Consumer. commit(true) also begins with a registry that is loaded.
  void clear();
  void apply(const client::Change& change);
  void commit(bool loaded);

  // The others need a committed registry.
  // Looks at some more of the records that were there at the beginning.
  void survey();
  void count(uint64_t probe, const client::CheckState& result);
  bool has_work() const;
  const Fence& fence() const { return fence_; }
  // As many as fit into one write. Their subjects rest until on_written().
  std::vector<Plan> take_plans(Monotonic last_stall);
  void on_written(const std::string& subject, bool executed, Monotonic extra_delay = {});

 private:
  struct Tracked {
    Subject subject;
    Monotonic due = kNever;
  };
  // The key has the prefix.
  using Entry = std::pair<const std::string, Tracked>;

  void added(const client::Record& record) override;
  void removed(const client::Record& record) override;

  const Clock& clock() const override { return clock_; }
  bool is_loading() const override { return restoring_; }
  bool doubts_loaded_states() const override { return duty_.follows_restart; }
  bool judges(const client::Record& record) const override;
  bool keeps_tidy() const override { return !duty_.agent_of; }
  Monotonic output_period(client::Health health) const override;
  void unschedule(Probe& probe) override;

  bool is_fenced() const { return !duty_.fence_token.empty(); }
  bool has_judged_checks(const client::Record& record) const;
  std::optional<Subject::Name> name_of(std::string_view key) const;
  bool concerns(const std::string& place, const std::vector<const client::Record*>& records) const;
  Subject& touch(const std::string& place, const std::vector<const client::Record*>& records);
  void survey_records();
  void survey_states();
  void settle_touched();
  void requeue(Entry& entry, Monotonic earliest = Monotonic(0));

  client::Registry& registry_;
  const Clock& clock_;
  Probes* const probes_;
  const Duty duty_;
  Fence fence_;
  bool is_loaded_ = false;
  bool restoring_ = false;  // a subject is being read from the registry
  // Where the survey continues.
  std::optional<std::string> next_place_;
  std::optional<std::string> next_state_;
  Monotonic last_stall_{0};
  size_t judged_ = 0;
  std::unordered_map<std::string, Tracked> subjects_;
  std::unordered_set<Entry*> touched_;  // since the last commit
  std::set<std::pair<Monotonic, Entry*>> due_;
  std::unordered_map<uint64_t, std::pair<Entry*, Probe*>> scheduled_;
};

}  // namespace kvorum::checks
