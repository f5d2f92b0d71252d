// Follower: "read, then follow" without I/O. It gives the requests, and takes their replies and the
// messages of the watch. One thread at a time.
// Invariant: subscription() asks for exactly the changes that the owner has neither read nor got.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/error.h"
#include "client/event.h"
#include "client/fetch.h"

namespace kvorum::client {

class Follower {
 public:
  struct Step {
    std::optional<Event> event{};  // nothing: the node has confirmed the subscription
    bool after_gap = false;        // this is the first event since start_over()
  };

  // `after` is an event id, "now" or kFromState.
  explicit Follower(std::vector<std::string> patterns, std::string after = "now")
      : patterns_(std::move(patterns)), position_(std::move(after)) {}

  // To read at once, pass the reply to one FETCH or FETCHALL of all keys here, and then subscribe.
  Result<Page> take_all(const resp::Value& reply);
  // To read in pages, which show different states, ask for them until has_all_pages().
  Request page_request(size_t keys_max) const;
  Result<Page> take_page(const resp::Value& reply);

  Request subscription() const;
  // An error ends the subscription. After kCompacted, position() is the oldest id that the node
  // accepts: subscribe from there, read again, or start_over().
  Expected<Step> take(const resp::Value& message);
  // Gives up the missed changes. Keys that are read after the next event need none of them.
  void start_over();

  // The id to resume after, on any node. kFromState stays what it is.
  const std::string& position() const { return position_; }
  // False while the last event is a change, which may be in the middle of a transaction.
  bool synced() const { return synced_; }
  bool has_all_pages() const { return paged_pattern_ == patterns_.size(); }

 private:
  std::vector<std::string> patterns_;
  std::string position_;
  size_t paged_pattern_ = 0;
  std::optional<std::string> last_paged_key_;
  bool synced_ = true;
  bool gap_ = false;
};

}  // namespace kvorum::client
