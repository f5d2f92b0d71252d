// The handshake of a connection between nodes. The dialler says who it is and which node it wants,
// and both sides prove that they know the secret. A refusal says what to do about it. README.md,
// "Handshake", describes the messages and what they protect against. No sockets here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "peer/frame_reader.h"
#include "peer/network.h"
#include "peer/proof.h"
#include "raft/types.h"

namespace kvorum::peer {

inline constexpr FrameLimits kGreetingLimits{.bytes_max = 8192, .words_max = 16};

enum class Purpose {
  kLink,      // messages from the dialler
  kBulk,      // the same, for messages that may be large
  kSnapshot,  // a snapshot transfer follows the welcome
  kAsk,       // one question from outside the cluster, and its answer
};

//   greeting = "kvorum" version ("link" | "bulk" | "snapshot" | "ask") cluster from to nonce
struct Greeting {
  uint64_t version = kProtocolVersion;
  Purpose purpose = Purpose::kLink;
  std::string cluster;  // "-" from outside the cluster
  raft::NodeId from;    // 0 from outside the cluster
  raft::NodeId to;      // 0: any node
  std::string nonce;

  std::vector<std::string> words() const;
};
// The error is the message to send to a client that does not speak the peer protocol.
Result<Greeting> decode_greeting(const Frame& frame);

struct Welcome {};
// The reaction to a frame from the other side: something to send, or the end of the handshake.
using HandshakeStep = std::variant<std::string, Welcome, Refusal>;

class DiallerHandshake {
 public:
  DiallerHandshake(const Identity& identity, Purpose purpose, raft::NodeId to,
                   bool with_spare_secret = false);
  // For a question from outside the cluster.
  explicit DiallerHandshake(const std::string& secret);

  std::string greeting() const;
  // Also handles what the acceptor sends after its welcome. REMOVED means that this node is no
  // longer a member; only a node with the secret can send it.
  HandshakeStep take(const Frame& answer);

  // True if the acceptor has refused the secret, and this node has a spare one.
  bool needs_spare_secret() const { return needs_spare_secret_; }

  // Only after the welcome.
  std::string question(const std::vector<std::string>& words) const;
  // Returns the text of the answer, or its error.
  Result<std::string> answer_in(const Frame& frame) const;

 private:
  HandshakeStep take_status(const std::string& text);
  Refusal refusal_in(const Frame& answer);

  const std::string secret_;
  const bool has_spare_secret_;
  const Greeting greeting_;
  std::optional<Proof> proof_;  // set when the acceptor's nonce arrives
  bool welcomed_ = false;
  bool needs_spare_secret_ = false;
};

// What the acceptor needs to know to judge a frame.
struct AcceptorContext {
  const Identity& identity;
  bool same_machine = false;  // the dialler runs on this machine
};

class AcceptorHandshake {
 public:
  // After Welcome, the caller must still check whether the dialler may connect, then send
  // welcome().
  HandshakeStep take(const Frame& frame, const AcceptorContext& context);
  const Greeting& greeting() const { return greeting_; }
  // If true, the dialler's identity in the greeting can be trusted.
  bool knows_secret() const { return knows_secret_; }
  // True if the dialler has given the proof for an empty secret.
  bool is_anonymous() const { return is_anonymous_; }
  // True if the dialler says that it expects a member of another cluster at this address.
  bool wants_member_of_other_cluster(const Identity& identity) const;

  std::string welcome(raft::NodeId node) const;
  std::string refusal(const Refusal& refusal) const;
  // Checks and removes the proof of a question. False if it is wrong.
  bool check_question(std::vector<std::string>& words) const;
  std::string answer(bool ok, const std::string& text) const;

 private:
  HandshakeStep greeted(const Frame& frame, const AcceptorContext& context);
  HandshakeStep proven(const Frame& frame, const AcceptorContext& context);

  Greeting greeting_;
  std::optional<Proof> proof_;     // set when the acceptor's nonce is sent
  std::vector<Proof> candidates_;  // one for each text that the dialler may prove
  std::optional<Proof> anonymous_;
  bool is_anonymous_ = false;
  bool knows_secret_ = false;
};

// Whether the text of a refusal says that the dialler needs another secret.
bool is_about_secret(std::string_view refusal);

// The answer to input that is not a frame.
extern const std::string_view kNotAPeer;

}  // namespace kvorum::peer
