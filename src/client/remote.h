// Remote: a blocking RESP2 client for a list of nodes. One thread at a time.
// Every failure of a node closes the connection, so a late reply is never taken for the answer to
// another request. The next connection goes to the next node.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/credentials.h"
#include "client/error.h"
#include "client/fetch.h"
#include "client/transport.h"

namespace kvorum::client {

class Remote {
 public:
  // For the node of this process, which hands out connections that need no login.
  using Connector = std::function<Result<net::Fd>()>;
  Remote(Connector connector, Millis timeout)
      : nodes_{{"", 0, "this node"}}, timeout_(timeout), connector_(std::move(connector)) {}

  // `timeout` is for connecting to one node, and for one reply. Does not connect yet.
  Remote(std::vector<net::Address> nodes, std::shared_ptr<Credentials> credentials, uint64_t db,
         Millis timeout)
      : nodes_(std::move(nodes)),
        credentials_(std::move(credentials)),
        db_(db),
        timeout_(timeout) {}

  // Does nothing if connected. Otherwise tries each node at most once. A refusal that renewed
  // files can end is kNodeFailed instead of kRejected.
  Expected<void> connect(Deadline deadline = kNever);
  void disconnect();

  // Connects if necessary, sends the request once, and waits for the reply. An error reply is a
  // failure. It counts as kNodeFailed if another node may do better.
  Expected<resp::Value> call(const Request& request, Deadline deadline = kNever);
  // Repeats call() after kNodeFailed until the deadline. Only for requests that may run twice.
  Expected<resp::Value> call_with_retries(const Request& request, Deadline deadline);

  // For subscriptions and pipelines. These three never connect, and an error reply is a value.
  Expected<void> send(const Request& request, Deadline deadline = kNever);
  Expected<void> send_encoded(std::string_view requests, Deadline deadline = kNever);
  // Returns nothing, and stays connected, if no complete reply arrives before the deadline.
  Expected<std::optional<resp::Value>> receive(Deadline deadline);
  // -1 if not connected. Replies may be buffered: call receive(now()) until it returns nothing
  // before you wait for this descriptor.
  int fd() const { return transport_ ? transport_->fd() : -1; }

  // The node that is connected, or is tried next.
  const net::Address& node() const { return nodes_[current_]; }
  const std::vector<net::Address>& nodes() const { return nodes_; }
  // Only while it is not connected. The first is tried next.
  void set_nodes(std::vector<net::Address> nodes) {
    nodes_ = std::move(nodes);
    current_ = 0;
  }
  // Of the connection.
  const Login& login() const { return login_; }
  // Gives the connection away. The next one goes to the same node.
  std::unique_ptr<Transport> release() { return std::move(transport_); }

 private:
  Expected<void> connect_to_own_node();
  Expected<void> connect_to_current(Deadline deadline);
  std::optional<LoginFailure> try_login(const Login& login, Deadline deadline);
  Expected<resp::Value> exchange(const Request& request, Deadline deadline);
  // Disconnects, and puts the node's address in front of the message.
  tl::unexpected<Error> abandon_node(const std::string& message, Written written = Written::kMaybe,
                                     ErrorKind kind = ErrorKind::kNodeFailed);

  std::vector<net::Address> nodes_;
  std::shared_ptr<Credentials> credentials_;
  uint64_t db_ = 0;
  Millis timeout_;
  size_t current_ = 0;
  Login login_;
  Connector connector_;
  std::unique_ptr<Transport> transport_;
  std::unique_ptr<resp::ReplyParser> parser_;
};

}  // namespace kvorum::client
