// Client: a blocking RESP2 client for a list of nodes. One thread at a time.
// Every failure closes the connection, so a late reply is never taken for the answer to another
// request. The next connection goes to the next node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/deadline.h"
#include "cli/flags.h"
#include "cli/transport.h"
#include "resp/reply_parser.h"

namespace kvorum::cli {

struct ClientOptions {
  // Adds --nodes, --user, --password-file, --db, --timeout and the TLS flags.
  void add_to(Flags& flags);

  std::string nodes = "127.0.0.1:6379";
  std::string user;
  std::string password_file;  // if empty, the password comes from KVORUM_PASSWORD
  uint64_t db = 0;
  Millis timeout{2000};  // for connecting to one node, and for one reply
  TlsFiles tls;
};

using Request = std::vector<std::string>;
std::string encode_request(const Request& request);

class Client {
 public:
  // Checks the options and reads their files. Does not connect yet.
  static Result<Client> create(const ClientOptions& options);

  // Does nothing if connected. Otherwise tries each node at most once, with AUTH and SELECT.
  Status connect(Deadline deadline = kNever);
  void disconnect();
  // True if the last connect() failed because of the password, the database or the server's
  // certificate. Trying again is then unlikely to help.
  bool rejected() const { return rejected_; }

  // Connects if necessary, sends the request once, and waits for the reply. An error reply is a
  // value, unless it means that another node may do better (CLUSTERDOWN, LOADING, STALE, TRYAGAIN,
  // UNCERTAIN). After a failure, a write may or may not have happened.
  Result<resp::Value> call(const Request& request, Deadline deadline = kNever);
  // Repeats call() until it succeeds, rejected() is true, or the deadline passes. Only for requests
  // that may be executed twice.
  Result<resp::Value> call_with_retries(const Request& request, Deadline deadline);

  // For subscriptions. These two never connect.
  Status send(const Request& request, Deadline deadline = kNever);
  // Returns nothing, and stays connected, if no complete reply arrives before the deadline.
  Result<std::optional<resp::Value>> receive(Deadline deadline);
  // -1 if not connected. Replies may be buffered: call receive(now()) until it returns nothing
  // before you wait for this descriptor.
  int fd() const { return transport_ ? transport_->fd() : -1; }

 private:
  Client() = default;
  Status connect_to_current(Deadline deadline);
  Result<resp::Value> exchange(const Request& request, Deadline deadline);
  // Disconnects, and puts the node's address in front of the message.
  tl::unexpected<Error> abandon_node(const std::string& message);

  std::vector<net::Address> nodes_;
  size_t current_ = 0;
  std::vector<Request> greeting_;
  Millis timeout_{};
  TlsClientContext tls_;
  std::unique_ptr<Transport> transport_;
  std::unique_ptr<resp::ReplyParser> parser_;
  bool rejected_ = false;
};

}  // namespace kvorum::cli
