// A topic is what watches have in common that get the same messages: their range and their options.
// Topics finds the topics of each change, and makes their messages. For the port's thread.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "base/range_index.h"
#include "etcd/commands.h"

namespace kvorum::etcd {

struct Watch;

struct TopicKey {
  std::string key;
  std::string end;
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  bool fragment = false;

  KeyRange range() const { return {key, end}; }
  auto operator<=>(const TopicKey&) const = default;
};

struct EventMessage {
  int64_t revision = 0;  // of its last event
  std::shared_ptr<Body> events;
};

class Topic {
 public:
  explicit Topic(const TopicKey& own_key) : key(own_key) {}

  // For the matches in `changes`, behind those that were referred to.
  const std::vector<EventMessage>& messages(const Changes& changes);
  void forget_events();

  const TopicKey& key;
  std::list<Watch*> watches;

 private:
  friend class Topics;

  void append_matches(const Changes& changes, bool only_refers);
  size_t held_bytes() const;

  bool is_matched_ = false;
  bool is_shed_ = false;           // until Topics::forget_matches()
  std::vector<uint32_t> matches_;  // positions in Changes::changes
  std::vector<EventMessage> messages_;
};

class Topics {
 public:
  Topic& join(TopicKey key);
  void drop_if_unused(Topic& topic);

  bool empty() const { return topics_.empty(); }
  size_t size() const { return topics_.size(); }
  bool any_wants_previous() const { return wanting_previous_ > 0; }
  void for_each(FunctionRef<void(const Topic&)> visit) const;

  // If that would take long, it cuts `changes` short.
  void match(Changes& changes);
  // For a part of a large revision: the messages name its changes, because the part does not stay.
  void refer_to_matches(const Changes& changes);
  // Once the messages take too much memory, it gives up those of some topics, but never of all.
  void shed(FunctionRef<void(Topic&)> given_up);
  // The topics with matches since forget_matches().
  const std::vector<Topic*>& matched() const { return matched_; }
  void forget_matches();

 private:
  std::map<TopicKey, std::unique_ptr<Topic>> topics_;
  RangeIndex<Topic> ranges_;
  size_t wanting_previous_ = 0;
  std::vector<Topic*> matched_;
};

}  // namespace kvorum::etcd
