#include "tests/sim/clients/members.h"

#include <array>
#include <set>

#include "tests/sim/clients/writes.h"

namespace kvorum::sim {

namespace {

struct Collection {
  const char* key;
  const char* add;
  const char* remove;
  Words list;
};

const std::array<Collection, 3>& collections() {
  static const std::array<Collection, 3> all = {
      Collection{"members:set", "SADD", "SREM", {"SMEMBERS", "members:set"}},
      Collection{"members:zset", "ZADD", "ZREM", {"ZRANGE", "members:zset", "0", "-1"}},
      Collection{kHashOfCounters, "HSET", "HDEL", {"HKEYS", kHashOfCounters}}};
  return all;
}

constexpr size_t kSortedSet = 1;
constexpr size_t kHash = 2;

std::string score_of(uint64_t number) {
  return std::to_string(number % 10);
}

}  // namespace

Task Members::draw() {
  const uint64_t die = world_.random(10);
  if (die == 0) return replace();
  return die < 7 || removable_.empty() ? add() : remove();
}

Task Members::add() {
  const size_t collection = world_.random(collections().size());
  Task task{.commands = {{collections()[collection].add, collections()[collection].key}}};
  const uint64_t first = members_.size();
  const uint64_t end = first + 1 + world_.random(4);
  for (uint64_t number = first; number < end; ++number) {
    members_.push_back({.collection = collection});
    if (collection == kSortedSet) task.commands[0].push_back(score_of(number));
    task.commands[0].push_back(element_text(number));
    if (collection == kHash) task.commands[0].push_back("value");
  }
  const auto settle = [this, first, end](Fate fate) {
    for (uint64_t number = first; number < end; ++number) {
      members_[number].added = fate;
      if (fate == Fate::kAcknowledged) removable_.push_back(number);
    }
  };
  task.answered = [this, settle, first, end](const Words& reply) {
    if (reply[0] != std::to_string(end - first)) {
      world_.violated("members {} to {} existed before they were added", first, end - 1);
    }
    settle(Fate::kAcknowledged);
  };
  task.refused = [settle] { settle(Fate::kRefused); };
  return task;
}

Task Members::remove() {
  std::swap(removable_[world_.random(removable_.size())], removable_.back());
  const uint64_t number = removable_.back();
  removable_.pop_back();
  members_[number].removed = Fate::kOpen;
  const Collection& collection = collections()[members_[number].collection];
  return {.commands = {{collection.remove, collection.key, element_text(number)}},
          .answered =
              [this, number](const Words& reply) {
                if (reply[0] != "1") world_.violated("member {} was added, and is lost", number);
                members_[number].removed = Fate::kAcknowledged;
              },
          .refused =
              [this, number] {
                members_[number].removed = Fate::kRefused;
                removable_.push_back(number);
              }};
}

// To others, the collection keeps its name all the time.
Task Members::replace() {
  const std::string key = collections()[world_.random(collections().size())].key;
  if (world_.chance(50)) return {.commands = {{"COPY", key, "members:copy", "REPLACE"}}};
  return {.commands = {{"RENAME", key, "members:moved"}, {"RENAME", "members:moved", key}}};
}

void Members::check_final_state(const Ask& ask) {
  for (size_t collection = 0; collection < collections().size(); ++collection) {
    check(collection, ask(collections()[collection].list));
  }
}

void Members::check(size_t collection, const Words& found) const {
  std::set<uint64_t> present;
  for (const std::string& text : found) {
    // The other fields of the hash are counters.
    if (collection == kHash && number_in(text) == 0) continue;
    if (!present.insert(number_in(text)).second) world_.violated("{} is there twice", text);
  }
  for (uint64_t number = 1; number < members_.size(); ++number) {
    const Member& member = members_[number];
    if (member.collection != collection) continue;
    const bool is_present = present.erase(number) > 0;
    if (is_present && member.added == Fate::kRefused) {
      world_.violated("member {} was refused, and is there", number);
    }
    if (is_present && member.removed == Fate::kAcknowledged) {
      world_.violated("member {} was removed, and is there", number);
    }
    if (!is_present && member.added == Fate::kAcknowledged && member.removed == Fate::kRefused) {
      world_.violated("member {} was added, and is lost", number);
    }
  }
  if (!present.empty()) world_.violated("member {} was never added", *present.begin());
}

}  // namespace kvorum::sim
