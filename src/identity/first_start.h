// FirstStart: the part of identity::Core for a node with an empty data folder. It finds out which
// cluster the node belongs to before anything is written. founding.h has the rules. It waits for
// any length of time for a list of nodes, but only for some seconds for a single one that is
// silent. If no listed node has data, it joins a cluster that calls at its address after a
// takeover.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "identity/context.h"
#include "identity/founding.h"

namespace kvorum::identity {

// Whether a node that was about to join, and has received nothing, empties its folder at its start.
// Its cluster may have been given up since, so it asks its list again. But a takeover that it has
// promised to follow counts on its vote.
bool may_forget_join(const Stored& stored, size_t listed);

class FirstStart {
 public:
  explicit FirstStart(Context& context);

  // Begins a round, unless one is under way.
  void look();
  Answer answer(const Words& words);

  // The listed addresses, with each name that stands for several machines replaced by these.
  void set_machines(std::vector<std::string> addresses) { machines_ = std::move(addresses); }
  // Whether the operator was told that the wait may last.
  bool waits_for_operator() const { return has_list() && !told_.empty(); }
  // Whether the wait ends soon unless an answer comes.
  bool has_deadline() const { return has_deadline_; }

 private:
  struct Call {
    Claim claim;
    Monotonic at{0};
  };

  bool has_list() const { return context_.options.listed.size() > 1; }
  void ask_whether_empty(size_t place);
  void note(size_t place, Founding::Says says);
  void end_round();
  void called(const Words& words);
  bool awaits_list() const;
  Founding::Verdict heed_calls(Founding::Verdict verdict);
  void join(const std::string& cluster);
  void tell_operator(const std::string& why, bool all_answer);

  Context& context_;
  const std::string list_text_;
  std::vector<std::string> machines_;
  Founding founding_;
  std::vector<Founding::Answer> answers_;  // empty between rounds
  size_t answers_open_ = 0;
  bool list_has_data_ = false;         // in this round
  std::map<std::string, Call> calls_;  // by cluster
  bool has_deadline_ = false;
  // These count from the start.
  Monotonic last_answer_{0};
  Monotonic last_silence_{0};
  Monotonic told_at_{0};
  std::string told_;
};

}  // namespace kvorum::identity
