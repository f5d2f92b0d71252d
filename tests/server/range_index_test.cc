#include "base/range_index.h"

#include <gtest/gtest.h>

#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/key_selection.h"
#include "server/session/subscription.h"
#include "state/database.h"
#include "state/key_interest.h"

namespace kvorum::server {
namespace {

struct WatchedRange {
  uint32_t database = 0;
  KeyBounds bounds;
  Subscription subscription;
  bool added = false;
};

// Among them are keys that look as if they were qualified.
std::string short_binary_key(std::mt19937& chance) {
  constexpr char kBytes[] = {'\0', 'b', 'd', '\xff'};
  std::string key = chance() % 4 == 0 ? std::string(command::kDatabaseMarker) : "";
  for (auto length = chance() % 4; length > 0; --length) key += kBytes[chance() % 4];
  return key;
}

TEST(RangeIndex, FindsWhatAComparisonWithEachRangeFinds) {
  std::mt19937 chance(1);
  std::vector<WatchedRange> ranges(200);
  RangeIndex<Subscription> index;
  for (int step = 0; step < 5000; ++step) {
    WatchedRange& range = ranges[chance() % ranges.size()];
    if (range.added) {
      index.remove(range.database, range.bounds, range.subscription);
    } else {
      range.database = static_cast<uint32_t>(chance() % 2);
      range.bounds = {short_binary_key(chance), short_binary_key(chance)};
      index.add(range.database, range.bounds, range.subscription);
    }
    range.added = !range.added;
    const auto database = static_cast<uint32_t>(chance() % 3);
    const std::string key = short_binary_key(chance);
    std::multiset<const Subscription*> expected;
    for (const WatchedRange& each : ranges) {
      if (each.added && each.database == database && each.bounds.contains(key)) {
        expected.insert(&each.subscription);
      }
    }
    std::multiset<const Subscription*> found;
    index.for_each_match(database, key, [&](Subscription& each) { found.insert(&each); });
    ASSERT_EQ(found, expected) << step;
  }
  for (WatchedRange& range : ranges) {
    if (range.added) index.remove(range.database, range.bounds, range.subscription);
  }
  EXPECT_TRUE(index.empty());
}

TEST(RangeIndex, LooksAtFewOfManyRanges) {
  const auto name = [](int number) { return std::to_string(100'000 + number); };
  Subscription subscription;
  RangeIndex<Subscription> index;
  index.add(0, {"", ""}, subscription);
  for (int i = 0; i < 20'000; ++i) index.add(0, {name(i), name(i + 1)}, subscription);
  for (int i = 0; i < 20'000; i += 2) index.remove(0, {name(i), name(i + 1)}, subscription);
  for (int i = 0; i < 20'000; i += 99) {
    int found = 0;
    EXPECT_LT(index.for_each_match(0, name(i) + "x", [&](Subscription&) { ++found; }), 80U);
    EXPECT_EQ(found, 1 + i % 2);
  }
}

TEST(RangeInterest, NeverMissesAKeyOfTheRange) {
  std::mt19937 chance(2);
  command::KeyInterest interest;
  for (int round = 0; round < 500; ++round) {
    const std::string front(round % 5 == 0 ? 55 + chance() % 12 : 0, 'p');
    const auto database = static_cast<uint32_t>(chance() % 2);
    const KeyBounds bounds{front + short_binary_key(chance), front + short_binary_key(chance)};
    const std::string range = command::qualify(database, range_text(bounds));
    interest.add_glob(range);
    for (int i = 0; i < 50; ++i) {
      const std::string key = front + short_binary_key(chance);
      ASSERT_TRUE(!bounds.contains(key) || interest.has(command::qualify(database, key))) << round;
    }
    interest.remove_glob(range);
    ASSERT_FALSE(interest.any());
  }
  interest.add_glob("[user/c,user/f)");
  for (const char* key : {"other", "user/a", "user/g"}) EXPECT_FALSE(interest.has(key)) << key;
}

}  // namespace
}  // namespace kvorum::server
