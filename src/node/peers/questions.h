// Questions that a node asks at a peer port, outside of any link, and their answers. Asker may be
// used on any thread. Its functions block.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/feature_level.h"
#include "base/published.h"
#include "base/result.h"
#include "node/certificates.h"
#include "peer/access.h"
#include "peer/network.h"
#include "raft/types.h"

namespace kvorum::server {

//   "empty"                    replica/members/founding.h; a node with data answers with an error
//   "cluster"                  cluster id
//   "level"                    the cluster's feature level, and the highest that the node supports
//   "identify"                 cluster id, node id, client address
//   "instance"                 node id, and a random word for this process
//   "kind"                     "replica" or "learner": how the node wants to join
//   "members"                  a line for each of the node's links: node id, peer address
//   "meet" cluster id address  a line as for "identify", then "members"; tells who is asking
//   "add" ...                  replica/members/admin_request.h
//   "standing", "promise" ..., "take-over" ...      recovery/takeover_answers.h
//
// Versions that do not know a question answer with an error that begins like this one.
inline constexpr std::string_view kUnknownQuestion = "ERR unknown question";

inline constexpr std::string_view kWhyClosed =
    "clients need a password and raft.secret is empty, so the peer port is closed: whoever reaches "
    "it could read and write everything without the password";
inline constexpr std::string_view kHowToOpen =
    "give all members the same long random secret, with CONFIG SET raft.secret and CONFIG REWRITE "
    "on each of them, or in their configuration";

// Why a question has no answer.
struct QuestionError {
  enum class Kind {
    kTimedOut,
    kNoLeader,
    kUnavailable,  // unreachable, not ready, or anything else that may pass
    // The node has refused the question itself.
    kUnknownQuestion,
    kLevelNeeded,  // "add" named no feature level, or one that is too low
    kRemoved,      // "add" named a node that was removed
    kRefused,
  };
  Kind kind = Kind::kUnavailable;
  std::string message;

  bool is_refusal() const { return kind >= Kind::kUnknownQuestion; }
};
template <class T>
using Answered = tl::expected<T, QuestionError>;

// On the wire, an error is only a text. No other function decides by its wording.
QuestionError classify_failure(peer::AskError error);

struct Levels {
  FeatureLevel cluster;
  FeatureLevel supported;
};

// What a node says about itself.
struct Introduction {
  std::string cluster;
  raft::NodeId node;
  std::string client_address;
  std::vector<raft::Member> links;
};
Introduction parse_introduction(const std::string& text);
// The answer to "members".
std::string links_text(const std::vector<raft::Member>& links);

class Asker {
 public:
  Asker(peer::Access access, const Certificates& certificates);

  std::shared_ptr<const peer::Access> access() const { return access_.load(); }
  void set_access(peer::Access access);
  // The feature level of the newest configuration. One thread at a time.
  void level_is(FeatureLevel level);
  // The oldest version of the peer protocol to use with members.
  uint64_t oldest_version() const;

  // For questions to or from a node that has yet to join. They always use proofs, whatever the
  // cluster's level is.
  Answered<std::string> ask(const std::string& address,
                            const std::vector<std::string>& words) const;
  Answered<std::string> ask_known_member(const std::string& address,
                                         const std::vector<std::string>& words) const;
  // Both are 0 if the node does not answer, or does not know levels.
  Levels ask_levels(const std::string& address) const;
  // Asks who is at `address`, and tells it where `self` is.
  Answered<Introduction> meet(const std::string& address, const std::string& cluster,
                              const raft::Member& self) const;

 private:
  Answered<std::string> ask(const std::string& address, const std::vector<std::string>& words,
                            uint64_t oldest_version) const;

  static constexpr FeatureLevel kNoLevel{UINT32_MAX};  // this node is not a member yet

  const Certificates& certificates_;
  Published<peer::Access> access_;
  std::atomic<FeatureLevel> level_{kNoLevel};
};

}  // namespace kvorum::server
