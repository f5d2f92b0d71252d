// Incoming: one accepted connection, from its handshake on. After the handshake it carries messages
// from a node, one question from outside the cluster, or a snapshot transfer whose socket is passed
// on. Belongs to the network's thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "net/connection.h"
#include "net/fd.h"
#include "net/timer.h"
#include "peer/frame_reader.h"
#include "peer/handshake.h"
#include "peer/network_context.h"
#include "raft/types.h"

namespace kvorum::peer {

class Incoming;

class IncomingOwner {
 public:
  virtual ~IncomingOwner() = default;
  // The connection has become part of a node's link.
  virtual void joined(Incoming& incoming) = 0;
  // A question arrived from outside the cluster. Pass its answer to Incoming::answer.
  virtual void asked(Incoming& incoming, std::vector<std::string> words) = 0;
  // The connection is closed. Destroys `incoming`.
  virtual void gone(Incoming& incoming) = 0;
};

class Incoming final : public net::ConnectionHandler {
 public:
  Incoming(uint64_t id, NetworkContext& context, IncomingOwner& owner, net::Fd socket);
  ~Incoming() override;
  Incoming(const Incoming&) = delete;
  Incoming& operator=(const Incoming&) = delete;

  uint64_t id() const { return id_; }
  // True once it has become part of a link, even after that has ended.
  bool is_link() const { return is_link_; }
  // For a link: the node that dialled, and which of its two connections this is.
  raft::NodeId from() const { return from_; }
  Purpose purpose() const { return handshake_.greeting().purpose; }

  // True if it may still send messages or a question, and has given no secret.
  bool is_anonymous() const { return reads_frames() && handshake_.is_anonymous(); }

  // Answers a question.
  void answer(bool ok, const std::string& text);
  // Tells the dialler the reason and closes the connection.
  void refuse(const Refusal& refusal);
  // Closes the connection because the node has connected again, from `host`.
  void replaced(const std::string& host);
  const std::string& host() const { return host_; }

  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_drained(net::Connection& connection) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;

 private:
  enum class Stage {
    kStranger,
    kLink,
    kQuestion,   // waiting for the question
    kAnswering,  // waiting for the handler
    kHandOver,   // sending the welcome, then the socket is passed to the handler
    kOver,       // sending a last line
  };

  bool reads_frames() const { return stage_ <= Stage::kQuestion; }
  void take(Frame frame);
  void greet(const Frame& frame);
  void welcome_if_member();
  bool is_on_this_machine() const;
  void take_message(Frame frame);
  void hand_over(std::string_view input);
  // Closes the connection because of invalid or unexpected input.
  void break_off(const std::string& why);
  void end_with(const std::string& line);
  std::string name() const;
  void warn(std::string text);

  const uint64_t id_;
  NetworkContext& context_;
  IncomingOwner& owner_;
  net::Connection* connection_;
  const std::string host_;
  net::Timer deadline_;
  FrameReader frames_{kGreetingLimits};
  AcceptorHandshake handshake_;
  Stage stage_ = Stage::kStranger;
  bool is_link_ = false;
  raft::NodeId from_ = raft::kNoNode;
};

}  // namespace kvorum::peer
