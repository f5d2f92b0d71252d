// Feed: one connection that reads keys and follows their changes. Main thread only.
// After any failure, call recover(). The subscription has then ended, and the next request goes to
// another node.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "cli/client.h"

namespace kvorum::cli {

// A message of a watch (docs/guides/watches.md). A subscription refused as too old ends with
// the event "compacted", whose id is the oldest one to resume from.
struct Change {
  std::string id;
  std::string event;
  std::string key{};
  std::optional<std::string> value{};
};

// The pattern that matches only this key.
std::string literal_pattern(std::string_view key);

class Feed {
 public:
  Feed(Client client, std::string pattern)
      : client_(std::move(client)), pattern_(std::move(pattern)) {}

  // Only while not subscribed. An error reply is a failure.
  Result<resp::Value> call(const Request& request);

  // `after` is an id or "now".
  Status subscribe(std::string_view after);
  // Discards the messages that were not taken yet.
  Status unsubscribe();
  bool subscribed() const { return subscribed_; }
  // Does not block. Fails if the node has been silent for too long.
  Result<std::optional<Change>> next();

  // next() has something to do when this descriptor is readable, or at this time.
  int fd() const { return client_.fd(); }
  Deadline due() const { return subscribed_ && drained_ ? silent_at_ : now(); }

  // Reports the failure. False if the server refuses a watch that has never worked, which points to
  // a mistake in the command line. A watch that has worked never gives up.
  bool recover(const Error& error);

 private:
  tl::unexpected<Error> refusal(const std::string& reply);

  Client client_;
  std::string pattern_;
  Deadline silent_at_{};
  std::string reported_;  // the last failure, so that it is not repeated
  bool subscribed_ = false;
  bool drained_ = false;
  bool refused_ = false;
  bool has_worked_ = false;
};

}  // namespace kvorum::cli
