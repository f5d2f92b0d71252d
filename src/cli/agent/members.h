// Members: the members that an agent knows, and which of them it prefers. Each agent ranks them by
// a hash with its own id, so agents spread evenly, and few move when the members change. No I/O;
// used by the agent's loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"

namespace kvorum::cli::agent {

// Members are addresses as text.
class Members {
 public:
  // Until the cluster says more, `given` are tried first.
  Members(std::vector<std::string> given, const std::vector<std::string>& remembered);

  struct News {
    std::string dialed;      // the member that has answered
    std::string peer;        // where that connection really ends
    std::string advertised;  // what that member calls itself
    std::vector<std::string> all;
  };
  // Returns whether learned() has changed.
  bool learn(const News& news, const std::string& agent_id, Monotonic now);
  const std::vector<std::string>& learned() const { return learned_; }

  // All of them in a circle, which begins with `first`, or else ends with `last`.
  std::vector<std::string> order(const std::string& first, const std::string& last) const;
  // The member to move to now, if any. After that, or after note_failure(), it rests for a while.
  std::optional<std::string> take_move(const std::string& current, Monotonic now);
  void note_failure(const std::string& member, Monotonic now);

 private:
  const std::vector<std::string> given_;
  std::vector<std::string> learned_;  // the preferred one first
  bool is_ranked_ = false;
  Monotonic moves_from_{0};
  std::map<std::string, std::string> spellings_;  // as they were given, by the advertised address
  std::map<std::string, Monotonic> rests_until_;
};

}  // namespace kvorum::cli::agent
