// Client: calls to any member of an etcd cluster, and one watch. Main thread only.
// A call that fails is repeated on the next member until the source's timeout passes. The watch
// shares the connection, so a successful call also shows that the watch is still connected.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/import/etcd/channel.h"
#include "cli/import/source.h"

namespace kvorum::import::etcd {

// The error for a revision whose history is gone. It is never retried.
tl::unexpected<Error> compacted();
bool is_compacted(const Error& error);

class Client {
 public:
  Client(std::vector<net::Address> members, SourceOptions options);

  // Sends the requests concurrently, and returns their responses in order.
  using Messages = std::vector<std::string>;
  Result<Messages> call(std::string_view method, const Messages& requests);

  // Only directly after a successful call().
  void start_watch(std::string_view request);
  bool watching() const { return watch_.has_value(); }
  // Only while watching(). Nothing if no response arrives before the deadline.
  Result<std::optional<std::string>> receive_watch(cli::Deadline deadline);
  // Ends the watch. The next call goes to the next member.
  void disconnect();

 private:
  Status connect(cli::Deadline deadline);
  Status try_login(const client::Login& login, cli::Deadline deadline);
  Result<Messages> exchange(std::string_view method, const Messages& requests,
                            cli::Deadline deadline);

  std::vector<net::Address> members_;
  SourceOptions options_;
  size_t current_ = 0;
  bool ever_answered_ = false;
  std::unique_ptr<Channel> channel_;
  std::optional<Channel::CallId> watch_;
};

}  // namespace kvorum::import::etcd
