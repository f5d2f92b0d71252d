// Link: how the etcd port sends the commands of etcd/commands.h to its node. For the port's thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "client/error.h"
#include "grpc/status.h"

namespace kvorum::etcd {

// Only valid during the callback.
using Reply = client::Expected<std::string_view>;

// Its sender owns it, and destroys it to lose interest. A write may then happen or not.
struct Query {
  std::string_view command;  // a subcommand follows after a space
  std::string argument;
  std::function<void(const Reply&)> done;
};
using QueryHandle = std::shared_ptr<Query>;

class Link {
 public:
  virtual ~Link() = default;

  // Queries run and end in their order, each within the node's request timeout. None ends during
  // this call.
  [[nodiscard]] QueryHandle ask(std::string_view command, std::string argument,
                                std::function<void(const Reply&)> done) {
    auto query = std::make_shared<Query>(Query{command, std::move(argument), std::move(done)});
    send(query);
    return query;
  }
  // Whether the node has ever accepted the token of its client.
  virtual bool has_logged_in() const { return false; }

 private:
  virtual void send(const QueryHandle& query) = 0;
};

// How a call ends whose query has failed.
grpc::Status status_of(const client::Error& error);

}  // namespace kvorum::etcd
