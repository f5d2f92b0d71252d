// Founding: decides whether a node with an empty data folder joins a cluster, founds one, or waits.
// The node asks every address in raft.join, round after round. Pure.
//
// An empty node has a random token for each start. Its circle is the set of the tokens in its last
// round, with its own. A node founds a cluster if all listed nodes are empty, their circles contain
// its token and lie within its circle, and no node with the same circle has a lower token. So two
// nodes that list each other, or a common third one, never both found a cluster, whichever nodes
// restart and however late the answers are.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace kvorum::identity {

class Founding {
 public:
  // The answers that an address can give.
  struct Empty {
    uint64_t token = 0;
    std::set<uint64_t> circle;  // empty unless all answers in its last round were Empty
  };
  struct InCluster {
    std::string cluster;
  };
  struct Silent {
    std::string why;
  };
  using Says = std::variant<Silent, Empty, InCluster>;
  struct Answer {
    std::string address;
    Says says;
  };

  // The results of a round.
  struct Wait {
    std::string why;  // for the operator; empty if the nodes are just agreeing
  };
  struct Found {};
  using Verdict = std::variant<Wait, Found, InCluster>;

  // A replica never founds a cluster. Its token is above those of other nodes, so none waits for
  // it.
  explicit Founding(uint64_t random, bool replica = false)
      : own_{replica ? random | kReplicaBit : random & ~kReplicaBit, {}} {}

  // What this node answers until its next round has ended.
  const Empty& own() const { return own_; }
  // A round has one answer for each listed address. It must begin after the previous one has ended.
  Verdict end_round(std::span<const Answer> answers);

 private:
  static constexpr uint64_t kReplicaBit = uint64_t{1} << 63;

  Verdict among_empty_nodes(std::span<const Answer> answers);

  Empty own_;
};

//   text = token {" " token}     the node's own, then its circle
std::string encode(const Founding::Empty& empty);
std::optional<Founding::Empty> decode_empty(std::string_view text);

}  // namespace kvorum::identity
