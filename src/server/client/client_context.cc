#include "server/client/client_context.h"

#include <utility>

#include "net/connection.h"
#include "server/client/client_loop.h"

namespace kvorum::server {

void Deferred::complete(std::string reply) const {
  loop_->post(ClientLoop::DeferredReply{session_, number_, std::move(reply)});
}

std::string& ClientContext::output() {
  return session_.running ? session_.running->reply : session_.output();
}

Deferred ClientContext::defer() {
  session_.defer();
  return {loop_, session_};
}

Deferred ClientContext::defer_for_disk() {
  Deferred deferred = defer();
  loop_.waits().limit_time(deferred);
  return deferred;
}

}  // namespace kvorum::server
