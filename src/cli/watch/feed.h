// Feed: one connection that reads keys and follows their changes. Main thread only.
// After any failure, call recover(). The subscription has then ended, and the next request goes to
// another node.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/client_options.h"
#include "cli/watch/key_values.h"
#include "client/follower.h"

namespace kvorum::cli {

class Feed {
 public:
  Feed(client::Remote remote, client::Follower follower)
      : client_(std::move(remote)), follower_(std::move(follower)) {}

  // These five only while not subscribed. An error reply is a failure. The next subscription
  // begins after what read() returns.
  Result<resp::Value> call(const Request& request);
  Result<KeyValues> read(const Request& fetch);
  // The next subscription follows the pattern and the further patterns.
  Result<KeyValues> read(const std::string& pattern, const std::vector<std::string>& further);
  // Fails if the user may not read one of these keys.
  Status check_readable(const std::vector<std::string>& keys);
  // Nothing if the user may not read options.
  Result<std::optional<std::string>> option(const std::string& name);

  Status subscribe();
  // Discards the messages that were not taken yet.
  Status unsubscribe();
  bool subscribed() const { return subscribed_; }
  // Does not block. Fails if the node has been silent for too long. The event is valid until the
  // next call. A subscription that is refused as too old ends with a kLost event.
  Result<std::optional<client::Event>> next();
  const std::string& position() const { return follower_.position(); }

  // next() has something to do when this descriptor is readable, or at this time.
  int fd() const { return client_.fd(); }
  Deadline due() const { return subscribed_ && drained_ ? silent_at_ : now(); }

  // Reports the failure. False if the server refuses a watch that has never worked, which points to
  // a mistake in the command line. A watch that has worked never gives up.
  bool recover(const Error& error);

 private:
  // The id is that of the first read.
  Result<KeyValues> read_each(const std::vector<std::string>& patterns);
  tl::unexpected<Error> failed(const client::Error& error);

  client::Remote client_;
  client::Follower follower_;
  resp::Value message_;
  std::string lost_after_;
  std::string offered_;  // the id from which the last refusal said that a watch can resume
  Deadline silent_at_{};
  std::string reported_;  // the last failure, so that it is not repeated
  bool subscribed_ = false;
  bool drained_ = false;
  bool refused_ = false;
  bool has_worked_ = false;
};

}  // namespace kvorum::cli
