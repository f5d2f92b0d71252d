#include "state/cache/key_uses.h"

#include <gtest/gtest.h>

#include "base/splitmix64.h"
#include "state/cache/cache_rules.h"

namespace kvorum::command {
namespace {

class KeyUsesTest : public ::testing::Test {
 protected:
  KeyUsesTest() {
    rules_.options.policy = EvictionPolicy::kAllLfu;
    uses_.follow(rules_, 0, now_);
  }
  static KeyUses::Id id(uint64_t number) { return KeyUses::id_of(std::to_string(number)); }
  void read(uint64_t number, int times) {
    for (int i = 0; i < times; ++i) uses_.read(id(number), now_, splitmix64(random_), true);
  }

  UnixMillis now_ = 1'700'000'040'000;  // a full minute
  uint64_t random_ = 1;
  CacheRules rules_;
  KeyUses uses_;
};

TEST_F(KeyUsesTest, CountsLogarithmicallyAndDecaysByTheMinute) {
  uses_.written(id(1), now_);
  EXPECT_EQ(uses_.use_of(id(1), now_).frequency, 5);
  read(1, 1);
  EXPECT_EQ(uses_.use_of(id(1), now_).frequency, 6);
  // Redis documents about 18 after a thousand reads, and 142 after a hundred thousand.
  read(1, 1000);
  EXPECT_NEAR(uses_.use_of(id(1), now_).frequency, 19, 5);
  read(1, 99'000);
  const int frequency = uses_.use_of(id(1), now_).frequency;
  EXPECT_NEAR(frequency, 145, 20);
  EXPECT_EQ(uses_.use_of(id(1), now_ + 180'000).frequency, frequency - 3);
  EXPECT_EQ(uses_.use_of(id(1), now_ + 180'000).idle_ms, 180'000U);
  uses_.removed(id(1));
  EXPECT_FALSE(uses_.use_of(id(1), now_).is_known);
}

TEST_F(KeyUsesTest, RecallsItsKeysInATableOfAnySize) {
  constexpr uint64_t kKeys = 1000;
  uses_.follow(rules_, 50'000, now_);
  for (uint64_t key = 0; key < kKeys; ++key) read(key, static_cast<int>(key % 50) + 1);
  const std::string memory = uses_.memory();
  const auto recall = [](KeyUses& uses, std::string_view rest) {
    uses.recall(rest.size(), [&rest](std::span<char> next) {
      rest.remove_prefix(rest.copy(next.data(), next.size()));
      return true;
    });
  };
  for (const uint64_t bytes_max : {0U, 1U << 30}) {
    KeyUses later;
    later.set_bytes_max(bytes_max);
    recall(later, std::string_view(memory).substr(1));
    EXPECT_FALSE(later.use_of(id(0), now_).is_known) << "the memory is cut";
    recall(later, memory);
    later.follow(rules_, 200'000, now_);
    for (uint64_t key = 0; key < kKeys; ++key) {
      const KeyUses::Use use = later.use_of(id(key), now_ + 800);
      ASSERT_EQ(use.frequency, uses_.use_of(id(key), now_).frequency) << key;
      ASSERT_EQ(use.idle_ms, 800U) << key;
    }
  }
  EXPECT_EQ(KeyUses().memory(), "");
}

TEST_F(KeyUsesTest, RemembersItsKeysAsItGrows) {
  constexpr uint64_t kKeys = 50'000;
  for (uint64_t key = 0; key < kKeys; ++key) {
    uses_.follow(rules_, key, now_);
    uses_.written(id(key), now_ + 8 * key);
  }
  uint64_t right = 0;
  for (uint64_t key = 0; key < kKeys; ++key) {
    right += uses_.use_of(id(key), now_ + 8 * kKeys).idle_ms == 8 * (kKeys - key) ? 1 : 0;
  }
  EXPECT_GT(right, kKeys * 97 / 100);
}

TEST_F(KeyUsesTest, ForgetsTheIdlestKeysWhenItMayNotGrow) {
  uses_.set_bytes_max(0);
  uses_.follow(rules_, 100'000, now_);
  for (uint64_t key = 0; key < 100'000; ++key) uses_.written(id(key), now_ += 8);
  EXPECT_FALSE(uses_.use_of(id(0), now_).is_known);
  for (uint64_t key = 99'500; key < 100'000; ++key)
    EXPECT_TRUE(uses_.use_of(id(key), now_).is_known);
}

TEST_F(KeyUsesTest, TellsAnotherMemberOfItsReads) {
  KeyUses other;
  other.follow(rules_, 0, now_);
  uses_.set_has_peers(true);
  for (KeyUses* each : {&uses_, &other}) each->written(id(1), now_);
  now_ += 8000;
  read(1, 1000);
  EXPECT_LT(uses_.news_waiting(), 50U);
  other.hear(uses_.take_news(1000), now_);
  EXPECT_EQ(uses_.news_waiting(), 0U);
  EXPECT_EQ(other.use_of(id(1), now_).idle_ms, 0U);
  EXPECT_EQ(other.use_of(id(1), now_).frequency, uses_.use_of(id(1), now_).frequency);
}

TEST_F(KeyUsesTest, NotesOnlyTheDatabasesWithAPolicy) {
  rules_.options.databases = {{{0, {}}, {2, {EvictionPolicy::kAllLrm, 0}}}};
  uses_.follow(rules_, 0, now_);
  EXPECT_FALSE(uses_.notes_writes(0));
  EXPECT_TRUE(uses_.notes_reads(1) && uses_.notes_reads(1000) && uses_.notes_writes(2));
  EXPECT_FALSE(uses_.notes_reads(2));
}

}  // namespace
}  // namespace kvorum::command
