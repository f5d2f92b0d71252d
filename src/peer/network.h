// Network: the peer port and the links to the other members, on its own thread, so that clients
// cannot delay a heartbeat. Each direction has two TCP connections, one of them for large messages
// (see Link). A node sends on those it dialled and receives on those it accepted. Every connection
// starts with a handshake. Messages that can't be sent now are dropped, because the protocols above
// repeat them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/socket.h"
#include "peer/access.h"
#include "peer/ask_error.h"
#include "peer/messages.h"
#include "raft/limits.h"
#include "raft/types.h"

namespace kvorum::peer {

// The version of the peer protocol.
inline constexpr uint64_t kProtocolVersion = 2;

// Returns the TLS context for a new connection, or null if peers use no TLS. Any thread.
using TlsSource = std::function<std::shared_ptr<const net::TlsContext>()>;

// The identity of this node towards others.
struct Identity {
  raft::NodeId node;
  std::string cluster;  // 32 hexadecimal digits; empty while the node only answers questions
  Access access;
  TlsSource tls = [] { return nullptr; };
};

struct NetworkOptions {
  // As in server.bind, an address that starts with "-" may be missing.
  std::vector<std::string> bind;
  uint16_t port = 0;  // 0: no peer port; this node only dials
  // If more than this is unsent on a connection, new messages for it are dropped.
  size_t unsent_bytes_max = 64 << 20;
  // The largest frame that a peer may send.
  size_t frame_bytes_max = raft::kFrameBytesMax;
  std::chrono::milliseconds connect_timeout{1000};
  // Maximum time for a greeting or its answer. After that the connection is closed.
  std::chrono::milliseconds greeting_timeout{5000};
  // A peer that acknowledges nothing for this long is dialled again. TCP alone would probe less and
  // less often, and notice minutes late that the machine is reachable again.
  std::chrono::milliseconds silence_max{5000};
  std::chrono::milliseconds backoff_min{20};
  std::chrono::milliseconds backoff_max{1000};
};

struct Greeting;

struct Refusal {
  std::string code;  // ERR, REFUSED or REMOVED
  std::string why;   // one sentence
};

enum class NoteSeverity { kInfo, kWarning };

// Receives events of the network, on the network's thread.
class Handler {
 public:
  virtual ~Handler() = default;
  // A message from a node of this cluster. It may be a member that this node does not know yet.
  virtual void peer_message(raft::NodeId from, Message message) = 0;
  // A piece of a message of a MiB or more has arrived.
  virtual void peer_sends_much() {}
  // The link to `peer` is up, for the first time or again. Messages sent before may be lost.
  virtual void peer_linked(raft::NodeId peer) = 0;
  // The link to `peer` is not up any more.
  virtual void peer_unlinked(raft::NodeId /*peer*/) {}
  // A node that knows the secret wants a member of another cluster here. Returns how it is refused.
  virtual Refusal dialled_by_other_cluster(const Greeting& /*greeting*/, Refusal usual) {
    return usual;
  }
  // The same wish from a node that has proved nothing so far.
  virtual void greeted_by_other_cluster(const Greeting& /*greeting*/, bool /*same_machine*/) {}
  // `peer`, which is the leader, says that this node is no longer a member.
  virtual void peer_refused_us(raft::NodeId peer, std::string why) = 0;
  // A dialler wants to send a snapshot. The handshake is complete, and the handler now owns the
  // connection. `already_read` contains bytes that were read after the handshake.
  virtual void snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) = 0;
  // A question from a node that is not a member yet (see ask_member). Call `answer` once, on any
  // thread.
  virtual void outsider_request(std::vector<std::string> words,
                                std::function<void(bool ok, std::string text)> answer) = 0;
  // Returns why `from` may not connect, or an empty string. A leader refuses nodes that were
  // removed from its configuration. Also called for every connected node when members are posted.
  virtual std::string refusal_of(raft::NodeId from) = 0;
  // A message for the operator, as a sentence without its full stop: links that come and go, and
  // refusals on either side. Not repeated for the same peer until something changes.
  virtual void peer_note(NoteSeverity severity, std::string text) = 0;
};

class Network final {
 public:
  // Binds the peer port. May call peer_note for an address that can't be bound. Accepts and dials
  // nothing before start().
  static Result<std::unique_ptr<Network>> open(Identity identity, NetworkOptions options,
                                               Handler& handler);
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  void start();
  // Sends what has been posted so far, as far as the kernel accepts it. After it returns, no
  // handler is called. Safe to call twice.
  void stop();
  uint16_t port() const;  // the actual port; 0: none

  // Any thread. Replaces Identity::access for new connections. If a secret is needed from now on,
  // connections that were made without one are closed, except for the links of members.
  void post_access(Access access);
  // Any thread. Sets the members to keep links to, except this node itself. Closes other links.
  void post_members(std::vector<raft::Member> members);
  // Any thread. The message arrives once or not at all. Entries, forwarded batches and published
  // messages arrive in the order in which they were posted.
  void post_send(raft::NodeId to, Message message);
  // The same, but the calling thread never does the sending.
  void post_send_later(raft::NodeId to, Message message);

 private:
  class Impl;
  explicit Network(std::shared_ptr<Impl> impl);
  // Shared with answers that are still pending.
  std::shared_ptr<Impl> impl_;
};

using AskResult = tl::expected<std::string, AskError>;

// Asks the node at `address` (host:port of its peer port) one question from outside the cluster.
// Blocks the calling thread for up to `timeout`; resolving a host name may take longer.
// Returns the text of the answer, or why there is none.
AskResult ask_member(const std::string& address, const std::string& secret,
                     const std::vector<std::string>& words, std::chrono::milliseconds timeout,
                     const net::TlsContext* tls = nullptr);

// True if a node answers at `address`, even with a refusal or a demand for TLS. Blocks like
// ask_member().
bool is_node_at(const std::string& address, std::chrono::milliseconds timeout);

}  // namespace kvorum::peer
