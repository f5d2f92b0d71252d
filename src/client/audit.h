// Audit: reads keys in pages, and collects those that a judge objects to. It does no I/O: it gives
// the requests and takes their replies. One thread at a time.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "client/change.h"
#include "client/follower.h"

namespace kvorum::client {

class Audit {
 public:
  static constexpr size_t kFindingsMax = 1000;
  // Returns the reason why a value is skipped, or nothing.
  using Judge = std::function<std::string(const Change& change)>;

  Audit(std::vector<std::string> patterns, Judge judge)
      : pages_(std::move(patterns)), judge_(std::move(judge)) {}

  bool done() const { return pages_.has_all_pages() || is_cut_short(); }
  Request request() const;
  Status take(const resp::Value& reply);

  const std::map<Item, std::string>& findings() const { return findings_; }
  bool is_cut_short() const { return findings_.size() >= kFindingsMax; }

 private:
  Follower pages_;
  Judge judge_;
  std::map<Item, std::string> findings_;
};

}  // namespace kvorum::client
