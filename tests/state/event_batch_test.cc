#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "state/event.h"

namespace kvorum::command {
namespace {

using ::testing::ElementsAre;

std::vector<std::string> batch_texts(const EventBatch& batch) {
  std::vector<std::string> texts;
  for (const HistoryEvent event : batch) {
    texts.push_back(fmt::format("{} {} {}{}", event.kind->name, event.key,
                                event.value.value_or("-").substr(0, 3), event.abridged ? "!" : ""));
  }
  return texts;
}

TEST(EventBatch, HoldsTheNameOfConsecutiveEventsOnce) {
  const std::string name(10'000, 'k');
  EventBatch batch;
  for (uint32_t i = 0; i < 100; ++i) batch.add({1, i}, events::kSPop, name, std::to_string(i));
  EXPECT_LT(batch.bytes(), 2 * name.size());
  batch.cut(50);
  batch.add({2, 0}, events::kSet, "other", "new");
  EXPECT_EQ(batch[49].key, name);
  EXPECT_EQ(batch[49].value, "49");
  EXPECT_EQ(batch[50].key, "other");
  EXPECT_EQ(batch[50].value, "new");
}

TEST(EventBatch, KeepsSharedNamesWhenItDropsUnwantedEvents) {
  KeyInterest interest;
  interest.add_key("wanted");
  EventBatch batch(&interest, {.misses = true});
  batch.keep_all();
  batch.add({1, 0}, events::kSet, "", "0");
  batch.add({2, 0}, events::kSet, "other", "1");
  batch.add_notice({3, 0}, events::kKeyMiss, "other");
  batch.add({3, 0}, events::kSAdd, "wanted", "2");
  batch.add({3, 1}, events::repeated(events::kSAdd), "wanted", "3");
  batch.add({4, 0}, events::kDel, "other", std::nullopt);
  batch.drop_unwanted();
  EXPECT_THAT(batch_texts(batch), ElementsAre("keymiss other -", "sadd wanted 2", "sadd wanted 3"));
}

TEST(EventBatch, KeepsOneEventForEachCommandAndKeyOnceItIsFull) {
  EventBatch batch(nullptr, {}, 1000);
  batch.add({1, 0}, events::kSAdd, "a", std::string(5000, 'x'));
  for (uint32_t i = 1; i < 1000; ++i) batch.add({1, i}, events::repeated(events::kSAdd), "a", "y");
  batch.add({2, 0}, events::kSRem, "a", "y");
  batch.add({2, 1}, events::repeated(events::kSRem), "a", "z");
  batch.add({3, 0}, events::kSet, "b", "1");
  EXPECT_THAT(batch_texts(batch), ElementsAre("sadd a xxx", "sadd a -!", "srem a -!", "set b -!"));
  EXPECT_FALSE(batch.wants_long_value("b"));
  EXPECT_FALSE(batch.overflowed());
  // What was rolled back takes no room.
  batch.clear();
  batch.add({1, 0}, events::kSet, "b", "1");
  EXPECT_THAT(batch_texts(batch), ElementsAre("set b 1"));
}

TEST(EventBatch, OverflowsWithTooManyKeys) {
  EventBatch batch(nullptr, {.new_keys = true}, 1000);
  for (uint32_t i = 0; i < 1000; ++i) {
    batch.add_notice({1, i}, events::kNewKey, std::to_string(i));
    batch.add({1, i}, events::kSet, std::to_string(i), "value");
  }
  EXPECT_TRUE(batch.overflowed());
  EXPECT_LT(batch.bytes(), 2000U);
}

TEST(EventBatch, LeavesRoomForTheKeysThatSomebodyListensTo) {
  KeyInterest interest;
  interest.add_key("wanted");
  EventBatch batch(&interest, {}, 1000);
  batch.keep_all();
  for (uint32_t i = 0; i < 1000; ++i) batch.add({1, i}, events::kSet, "other", "value");
  batch.add({2, 0}, events::kSet, "wanted", "1");
  EXPECT_TRUE(batch.may_lack_wanted());
  batch.drop_unwanted();
  EXPECT_THAT(batch_texts(batch), ElementsAre("set wanted 1"));
}

}  // namespace
}  // namespace kvorum::command
