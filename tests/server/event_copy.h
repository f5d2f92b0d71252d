// EventCopy: a client's copy of keys of all types, kept by the rules of docs/reference/events.md.
// Fields, members and words must need no quotes.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "state/collection/stream_id.h"

namespace kvorum::server {

class EventCopy {
 public:
  // A string is one item. The items of a list are in order, and all others are sorted.
  using Contents = std::map<std::string, std::deque<std::string>>;

  void clear() { keys_.clear(); }

  void apply(std::string_view event, const std::string& name, std::optional<std::string> value) {
    if (event == "expire" || event == "persist" || event == "hexpire" || event == "hpersist")
      return;
    if (event == "xtrim") return trim_stream(keys_[name], value);
    if (!value) return static_cast<void>(keys_.erase(name));
    Key& key = keys_[name];
    const size_t space = value->find(' ');
    const std::string first = value->substr(0, space);
    const std::string rest = space == std::string::npos ? "" : value->substr(space + 1);
    if (event == "hset" || event == "hincrby" || event == "xadd") {
      key.named[first] = rest;
    } else if (event == "zadd" || event == "zincr") {
      key.named[rest] = first;
    } else if (event == "sadd") {
      key.named[first] = "";
    } else if (event == "hdel" || event == "hexpired" || event == "srem" || event == "spop" ||
               event == "xdel" || event.starts_with('z')) {
      key.named.erase(first);
    } else if (event.starts_with('l') || event == "rpush" || event == "rpop") {
      apply_to_list(event, key.items, first, rest);
    } else if (event != "xsetid") {
      key = {{}, {*value}};
    }
  }

  Contents contents() const {
    Contents all;
    for (const auto& [name, key] : keys_) {
      std::deque<std::string>& items = all[name] = key.items;
      for (const auto& [element, value] : key.named) {
        items.emplace_back(element).append("=").append(value);
      }
      if (!key.named.empty()) std::ranges::sort(items);
    }
    return all;
  }

 private:
  struct Key {
    std::map<std::string, std::string> named;
    std::deque<std::string> items;
  };

  static void trim_stream(Key& key, const std::optional<std::string>& first) {
    std::erase_if(key.named, [&](const auto& entry) {
      return !first || command::parse_stream_id(entry.first) < command::parse_stream_id(*first);
    });
  }

  static void apply_to_list(std::string_view event, std::deque<std::string>& items,
                            const std::string& first, const std::string& rest) {
    if (event == "lpush") return items.push_front(first);
    if (event == "rpush") return items.push_back(first);
    if (event == "lpop" || event == "rpop") {
      ASSERT_FALSE(items.empty());
      EXPECT_EQ(event == "lpop" ? items.front() : items.back(), first);
      return event == "lpop" ? items.pop_front() : items.pop_back();
    }
    const ptrdiff_t index = std::stol(first);
    if (event == "ltrim") {
      items.resize(std::min(items.size(), std::stoul(rest) + 1));
      items.erase(items.begin(), items.begin() + std::min(index, std::ssize(items)));
      return;
    }
    ASSERT_LT(index, std::ssize(items) + (event == "linsert" ? 1 : 0));
    if (event == "lset") items[static_cast<size_t>(index)] = rest;
    if (event == "linsert") items.insert(items.begin() + index, rest);
    if (event == "lrem") items.erase(items.begin() + index);
  }

  std::map<std::string, Key> keys_;
};

}  // namespace kvorum::server
