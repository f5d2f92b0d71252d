#include "server/channel/channel.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "server/peer_services.h"

namespace kvorum::server {
namespace {

// One of two members. What it sends stays in `sent` until the test delivers it.
class ChannelEnd final : public PeerServices {
 public:
  ChannelEnd(uint64_t id, const Clock& clock)
      : channel({*this, clock, raft::NodeId(id), 1000 * id},
                [this](raft::NodeId, Note note) { heard.push_back(std::move(note)); }),
        id_(id) {}

  void deliver_to(ChannelEnd& other) {
    peer::Message message = std::move(sent.front());
    sent.pop_front();
    other.channel.receive(id_, std::get<peer::LoopMessage>(std::move(message)));
  }

  std::shared_ptr<const std::vector<raft::Member>> members() const override {
    return std::make_shared<const std::vector<raft::Member>>(
        std::vector<raft::Member>{{raft::NodeId(1), "a", "a"}, {raft::NodeId(2), "b", "b"}});
  }
  bool reaches(raft::NodeId /*member*/) const override { return true; }
  std::vector<raft::NodeId> reached_members(Audience /*audience*/) const override {
    return {raft::NodeId(3 - id_.value())};
  }
  void set_users_required(bool /*required*/) override {}
  void note_users_known() override {}
  void send(raft::NodeId /*to*/, peer::Message message) override {
    sent.push_back(std::move(message));
  }
  void send_later(raft::NodeId to, peer::Message message) override { send(to, std::move(message)); }
  void post_add(std::string /*address*/, replica::AdminDone /*done*/) override {}
  void post_takeover(identity::TakeoverRequest /*request*/, TakeoverDone /*done*/) override {}
  identity::Lineage lineage() const override { return {}; }
  std::vector<std::string> rivals() const override { return {}; }

  std::deque<peer::Message> sent;
  std::vector<Note> heard;
  LoopChannel channel;

 private:
  raft::NodeId id_;
};

TEST(LoopChannel, DeliversNotesOnceAndInOrderAlthoughPacketsAreLost) {
  ManualClock clock;
  ChannelEnd one(1, clock);
  ChannelEnd two(2, clock);
  std::mt19937 random(1);
  constexpr size_t kNotes = 300;
  for (size_t step = 0; step < kNotes + 100; ++step) {
    if (step < kNotes) one.channel.broadcast({NoteKind::kRedirects, std::to_string(step)});
    for (auto [from, to] : {std::pair(&one, &two), std::pair(&two, &one)}) {
      while (!from->sent.empty())
        random() % 3 == 0 ? from->sent.pop_front() : from->deliver_to(*to);
      from->channel.tick();
    }
    clock.advance_ms(50);
  }
  ASSERT_EQ(two.heard.size(), kNotes);
  for (size_t i = 0; i < kNotes; ++i) EXPECT_EQ(two.heard[i].body, std::to_string(i));
  EXPECT_TRUE(one.sent.empty() && two.sent.empty()) << "a settled link is silent";
}

TEST(LoopChannel, SendsALargeNoteOnceAlthoughTheBulkConnectionIsSlow) {
  ManualClock clock;
  ChannelEnd one(1, clock);
  ChannelEnd two(2, clock);
  const auto is_bulk = [](const peer::Message& message) {
    return std::get<peer::LoopMessage>(message).bulk;
  };
  const auto exchange = [&](bool with_bulk) {
    for (auto [from, to] : {std::pair(&one, &two), std::pair(&two, &one)}) {
      std::stable_partition(from->sent.begin(), from->sent.end(), std::not_fn(is_bulk));
      while (!from->sent.empty() && (with_bulk || !is_bulk(from->sent.front())))
        from->deliver_to(*to);
      clock.advance_ms(50);
      to->channel.tick();
    }
  };
  const std::string large(10 * kOrderedNoteBytesMax, 'k');
  one.channel.broadcast({NoteKind::kRedirects, large});
  for (int i = 0; i < 20; ++i) {
    one.channel.broadcast({NoteKind::kRedirects, "small"});
    exchange(false);
  }
  size_t waiting = 0;
  for (const peer::Message& each : one.sent)
    waiting += std::get<peer::LoopMessage>(each).body.size();
  EXPECT_LT(waiting, 2 * large.size());

  for (int i = 0; i < 3; ++i) exchange(true);
  EXPECT_EQ(two.heard.size(), 21U);
  one.channel.broadcast({NoteKind::kRedirects, "small"});
  EXPECT_FALSE(is_bulk(one.sent.back())) << "it need not wait behind entries any more";
}

TEST(LoopChannel, CarriesEveryKindOfNote) {
  const ManualClock clock;
  ChannelEnd one(1, clock);
  ChannelEnd two(2, clock);
  for (const NoteKind kind : {NoteKind::kWaiters, NoteKind::kRedirects, NoteKind::kMessages,
                              NoteKind::kQuestion, NoteKind::kAnswer, NoteKind::kReads}) {
    one.channel.broadcast({kind, "body"});
    ASSERT_EQ(one.sent.size(), 1U);
    one.deliver_to(two);
    ASSERT_EQ(two.heard.size(), 1U);
    EXPECT_EQ(two.heard[0].kind, kind);
    EXPECT_EQ(two.heard[0].body, "body");
    two.heard.clear();
  }
}

TEST(LoopChannel, IgnoresTheNotesOfOtherVersions) {
  const ManualClock clock;
  ChannelEnd end(1, clock);
  for (const uint8_t kind : {uint8_t{6}, uint8_t{7}, uint8_t{9}}) {
    end.channel.receive(raft::NodeId(2), {kind, false, "x"});
  }
  EXPECT_TRUE(end.heard.empty());
}

}  // namespace
}  // namespace kvorum::server
