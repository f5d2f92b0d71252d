#include "frontend/etcd/topics.h"

#include <utility>

#include "base/key_selection.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

// As in etcd, a fragment with several events is shorter than the longest request.
constexpr uint64_t kFragmentEventBytesMax = kMessageBytesMax - 64;

// Of one read. Other calls wait meanwhile.
constexpr size_t kMatchesMax = 1 << 18;
// Of the messages for one large revision.
constexpr size_t kReferredBytesMax = 16 << 20;

KeyBounds bounds_of(const TopicKey& topic) {
  if (topic.end.empty()) return {topic.key, topic.key + '\0'};
  return {topic.key, topic.end == KeyRange::kNoEnd ? std::string() : topic.end};
}

}  // namespace

void Topic::append_matches(const Changes& changes, bool only_refers) {
  for (const uint32_t match : std::exchange(matches_, {})) {
    const Changes::Change& change = changes.changes[match];
    const size_t content_bytes = change.event_bytes + (key.prev_kv ? change.previous_bytes : 0);
    const size_t bytes = grpc::MessageWriter::nested_size(field::watch::kEvents, content_bytes);
    if (messages_.empty() ||
        (key.fragment && messages_.back().events->size() + bytes > kFragmentEventBytesMax)) {
      messages_.push_back({0, std::make_shared<Body>()});
    }
    EventMessage& message = messages_.back();
    message.revision = static_cast<int64_t>(change.id.revision);
    if (only_refers || change.content.empty()) {
      message.events->refer(field::watch::kEvents,
                            key.prev_kv ? Form::kEventWithPrevious : Form::kEvent, change.id,
                            bytes);
    } else {
      grpc::MessageWriter(message.events->literal())
          .nested(field::watch::kEvents, change.content.substr(0, content_bytes));
    }
  }
}

const std::vector<EventMessage>& Topic::messages(const Changes& changes) {
  append_matches(changes, false);
  return messages_;
}

size_t Topic::held_bytes() const {
  size_t bytes = 0;
  for (const EventMessage& message : messages_) bytes += message.events->held_bytes();
  return bytes;
}

void Topic::forget_events() {
  matches_ = {};
  messages_.clear();
}

Topic& Topics::join(TopicKey key) {
  const auto [found, is_new] = topics_.try_emplace(std::move(key));
  if (!is_new) return *found->second;
  found->second = std::make_unique<Topic>(found->first);
  ranges_.add(0, bounds_of(found->first), *found->second);
  wanting_previous_ += found->first.prev_kv ? 1U : 0U;
  return *found->second;
}

void Topics::drop_if_unused(Topic& topic) {
  if (!topic.watches.empty()) return;
  if (topic.is_matched_) std::erase(matched_, &topic);
  ranges_.remove(0, bounds_of(topic.key), topic);
  wanting_previous_ -= topic.key.prev_kv ? 1U : 0U;
  topics_.erase(topics_.find(topic.key));
}

void Topics::for_each(FunctionRef<void(const Topic&)> visit) const {
  for (const auto& [key, topic] : topics_) visit(*topic);
}

void Topics::match(Changes& changes) {
  size_t matches = 0;
  for (uint32_t position = 0; position < changes.changes.size(); ++position) {
    const Changes::Change& change = changes.changes[position];
    if (matches > kMatchesMax) {
      changes.next = change.id;
      return changes.changes.resize(position);
    }
    ranges_.for_each_match(0, change.key, [&](Topic& topic) {
      ++matches;
      if (topic.is_shed_ || (change.is_delete ? topic.key.no_delete : topic.key.no_put)) return;
      if (!std::exchange(topic.is_matched_, true)) matched_.push_back(&topic);
      topic.matches_.push_back(position);
    });
  }
}

void Topics::shed(FunctionRef<void(Topic&)> given_up) {
  size_t bytes = 0;
  for (Topic* topic : matched_) {
    if (bytes <= kReferredBytesMax) {
      bytes += topic->held_bytes();
    } else if (!std::exchange(topic->is_shed_, true)) {
      topic->forget_events();
      given_up(*topic);
    }
  }
}

void Topics::refer_to_matches(const Changes& changes) {
  for (Topic* topic : matched_) topic->append_matches(changes, true);
}

void Topics::forget_matches() {
  for (Topic* topic : matched_) {
    topic->is_matched_ = topic->is_shed_ = false;
    topic->forget_events();
  }
  matched_.clear();
}

}  // namespace kvorum::etcd
