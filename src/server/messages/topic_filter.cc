#include "server/messages/topic_filter.h"

#include <algorithm>

#include "command/shared/subscriber_counts.h"

namespace kvorum::server {

namespace {

constexpr size_t kFilteredStartBytesMax = 64;

}  // namespace

void TopicFilter::set(std::string_view topic, bool wanted) {
  if (topic.empty()) return;
  const auto kind = static_cast<command::TopicKind>(topic.front());
  const std::string name(topic.substr(1));
  if (kind != command::TopicKind::kPattern) {
    auto& names = kind == command::TopicKind::kChannel ? channels_ : shard_channels_;
    if (wanted) {
      names.insert(name);
    } else {
      names.erase(name);
    }
    return;
  }
  const std::string start = literal_prefix(name).text.substr(0, kFilteredStartBytesMax);
  auto& alike = patterns_[start];
  if (wanted) {
    alike.try_emplace(name, name);
  } else {
    alike.erase(name);
  }
  if (alike.empty()) patterns_.erase(start);
}

bool TopicFilter::wants(const ChannelMessage& message) const {
  if (message.shard) return shard_channels_.contains(message.channel);
  if (channels_.contains(message.channel)) return true;
  const auto matches = [&](const auto& named) { return named.second.matches(message.channel); };
  const size_t longest = std::min(message.channel.size(), kFilteredStartBytesMax);
  for (size_t length = 0; length <= longest && !patterns_.empty(); ++length) {
    const auto alike = patterns_.find(message.channel.substr(0, length));
    if (alike != patterns_.end() && std::ranges::any_of(alike->second, matches)) return true;
  }
  return false;
}

std::string TopicFilter::select(std::string_view messages) const {
  std::string selected;
  for_each_message(messages, [&](const ChannelMessage& message) {
    if (wants(message)) append_message(selected, message);
  });
  return selected;
}

}  // namespace kvorum::server
