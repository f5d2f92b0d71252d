#include "node/peers/generated_secret.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <optional>
#include <random>
#include <utility>

namespace kvorum::server {
namespace {

// Three members whose notes are lost, late and out of order, and whose disks fail.
class SecretKeepers {
 public:
  explicit SecretKeepers(uint64_t seed) : random_(seed) {
    for (size_t i = 0; i < stored.size(); ++i) restart(i);
  }

  void restart(size_t i) {
    const auto send = [this, i](raft::NodeId to, GeneratedSecret::Note note) {
      notes_.push_back({i, to.value() - 1, std::move(note)});
    };
    const auto store = [this, i](const KeptSecret& secret) {
      if (is_faulty && random_() % 5 == 0) return false;
      stored.at(i) = secret;
      return true;
    };
    members_.at(i).emplace(stored.at(i),
                           GeneratedSecret::Host{send, store, [] { return std::string(); }});
  }
  void lead(size_t i, FeatureLevel level) {
    GeneratedSecret::Lead lead{terms_.at(i) = ++term_, {}, level};
    for (size_t other = 0; other < stored.size(); ++other) {
      if (other != i) lead.others.emplace_back(other + 1);
    }
    members_.at(i)->look(lead);
  }
  bool deliver() {
    if (notes_.empty()) return false;
    if (is_faulty) std::swap(notes_.front(), notes_[random_() % notes_.size()]);
    const Sent sent = std::move(notes_.front());
    notes_.pop_front();
    if (is_faulty && random_() % 8 == 0) return true;
    members_.at(sent.to)->heard(raft::NodeId(sent.from + 1), sent.note, terms_.at(sent.to));
    return true;
  }
  void step() {
    const uint64_t choice = random_() % 20;
    if (choice == 0) return restart(random_() % stored.size());
    if (choice < 3) return lead(random_() % stored.size(), kFeatureLevelMax);
    deliver();
  }
  void settle(size_t leader, FeatureLevel level) {
    is_faulty = false;
    lead(leader, level);
    while (deliver()) {
    }
  }

  std::array<KeptSecret, 3> stored;
  bool is_faulty = true;

 private:
  struct Sent {
    size_t from = 0;
    size_t to = 0;
    GeneratedSecret::Note note;
  };

  std::mt19937_64 random_;
  std::array<std::optional<GeneratedSecret>, 3> members_;
  std::array<raft::Term, 3> terms_;
  raft::Term term_;
  std::deque<Sent> notes_;
};

TEST(GeneratedSecret, NoMemberDemandsASecretThatAnotherOneLacks) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SecretKeepers cluster(seed);
    for (int step = 0; step < 100; ++step) {
      cluster.step();
      for (const KeptSecret& one : cluster.stored) {
        for (const KeptSecret& other : cluster.stored) {
          ASSERT_TRUE(!one.is_agreed || one.text == other.text) << seed;
        }
      }
    }
    cluster.settle(0, kFeatureLevelMax);
    for (const KeptSecret& each : cluster.stored) {
      EXPECT_EQ(each, (KeptSecret{cluster.stored[0].text, true})) << seed;
    }
  }
}

TEST(GeneratedSecret, IsNotAgreedWhileAnUpgradeCanBeRolledBack) {
  SecretKeepers cluster(0);
  cluster.settle(0, first_level_with(&FeatureLevel::has_generated_secret).previous());
  ASSERT_FALSE(cluster.stored[0].text.empty());
  for (const KeptSecret& each : cluster.stored) {
    EXPECT_EQ(each.text, cluster.stored[0].text);
    EXPECT_FALSE(each.is_agreed);
  }
}

TEST(GeneratedSecret, ALeaderThatLacksItGetsItFromTheMembers) {
  SecretKeepers cluster(0);
  cluster.settle(0, kFeatureLevelMax);
  const KeptSecret agreed = std::exchange(cluster.stored[1], {});
  cluster.restart(1);
  cluster.settle(1, kFeatureLevelMax);
  for (const KeptSecret& each : cluster.stored) EXPECT_EQ(each, agreed);
}

}  // namespace
}  // namespace kvorum::server
