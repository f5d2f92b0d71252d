#include "server/session/session.h"

#include "net/connection.h"

namespace kvorum::server {

std::string& Session::output() {
  return requests.empty() ? connection->out() : requests.back().after;
}

OpenRequest& Session::enqueue(OpenRequest::State state) {
  OpenRequest& request = requests.push(state);
  request.reply_mode = reply_mode;
  request.caching = tracking != nullptr && tracking->caching;
  request.received = input.received;
  return request;
}

void Session::resume(Monotonic now) {
  usage.waited_until = now;
  connection->process_again();
}

void Session::close_now() {
  closing = true;
  connection->close_now();
}

void Session::close_when_flushed() {
  closing = true;
  connection->close_when_flushed();
}

}  // namespace kvorum::server
