// TopicFilter: the topics (see command::TopicKind) for which a replica has subscribers. Used by one
// thread.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/glob.h"
#include "server/channel/bundle.h"

namespace kvorum::server {

class TopicFilter {
 public:
  void set(std::string_view topic, bool wanted);
  // The wanted ones among the messages of a bundle.
  std::string select(std::string_view messages) const;

 private:
  bool wants(const ChannelMessage& message) const;

  std::set<std::string, std::less<>> channels_;
  std::set<std::string, std::less<>> shard_channels_;
  // By their literal start, so that a channel is compared with few of them.
  std::map<std::string, std::map<std::string, Glob>, std::less<>> patterns_;
};

}  // namespace kvorum::server
