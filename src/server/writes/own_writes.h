// OwnWrites: the commands that a client loop logs for itself. Used by the loop's thread only.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/writes/write_batcher.h"

namespace kvorum::server {

class OwnWrites {
 public:
  // Gets the reply in RESP2. It must not send another write.
  using Done = std::function<void(std::string_view reply)>;

  explicit OwnWrites(WriteBatcher& batcher) : batcher_(batcher) {}

  // `caller`: see WriteBatcher::set_caller(), if a client has asked for it. `author`: see
  // WriteBatcher::sign().
  void send(const std::vector<std::string>& words, Done done,
            std::string_view caller = command::acl::kNodeAsCaller, std::string_view author = {}) {
    batcher_.sign(author);
    batcher_.set_caller(caller);
    add({.own = true}, words, std::move(done));
  }
  // For a command that takes little time: see command::is_brief().
  void send_brief(const std::vector<std::string>& words, Done done) {
    add({.own = true, .brief = true}, words, std::move(done));
  }
  // For the oldest write in flight.
  void answered(std::string_view reply) {
    const Done done = std::move(waiting_.front());
    waiting_.pop_front();
    done(reply);
  }

 private:
  void add(const WriteTarget& target, const std::vector<std::string>& words, Done done) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    waiting_.push_back(std::move(done));
    batcher_.add(target, resp::Protocol::kResp2, args);
  }

  WriteBatcher& batcher_;
  std::deque<Done> waiting_;
};

}  // namespace kvorum::server
