// Registry: the checker's copy of the registry, as subjects in the order in which they need a
// write. No I/O; the checker's thread. A string without checks and states takes no memory.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "checks/subject.h"
#include "client/mirror.h"

namespace kvorum::checks {

class Probes {
 public:
  virtual ~Probes() = default;
  // Returns an id that is never 0, and never used again.
  virtual uint64_t add(const client::Check& check, const client::Endpoint& endpoint,
                       bool at_once) = 0;
  virtual void remove(uint64_t id) = 0;
};

class Registry final : public client::Mirror::Copy, private Subject::Context {
 public:
  // Without `probes`, HTTP and TCP checks do not run. `token` is this checker's value of the fence.
  Registry(std::vector<std::string> prefixes, const Clock& clock, Probes* probes,
           std::string token);

  void clear() override;
  void apply(const client::Change& change) override;
  void commit(bool loaded) override;

  // The others need a committed copy.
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
    bool is_judged = false;
  };
  // The key has the prefix.
  using Entry = std::pair<const std::string, Tracked>;

  const Clock& clock() const override { return clock_; }
  bool is_loading() const override { return loading_; }
  bool runs_probes() const override { return probes_ != nullptr; }
  void unschedule(Probe& probe) override;

  Subject::Name name_of(std::string_view key) const;
  Subject& touch(const std::string& subject);
  void apply_to_key(const client::Change& change);
  void apply_to_element(const client::Change& change);
  void requeue(Entry& entry, Monotonic earliest = Monotonic(0));

  const std::vector<std::string> prefixes_;
  const Clock& clock_;
  Probes* const probes_;
  const std::string token_;
  Fence fence_;
  bool loading_ = true;
  Monotonic last_stall_{0};
  size_t judged_ = 0;
  std::unordered_map<std::string, Tracked> subjects_;
  std::map<client::Item, std::string> subject_of_element_;
  std::unordered_set<Entry*> touched_;  // since the last commit
  std::set<std::pair<Monotonic, Entry*>> due_;
  std::unordered_map<uint64_t, std::pair<Entry*, Probe*>> scheduled_;
};

}  // namespace kvorum::checks
