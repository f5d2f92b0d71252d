#include "server/client/channel/channel.h"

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

#include "server/client/channel/bundle.h"
#include "server/client/channel/old_forms.h"
#include "server/peer_services.h"

namespace kvorum::server {
namespace {

using ::testing::ElementsAre;

// One of two members. What it sends stays in `sent` until the test delivers it.
class ChannelEnd final : public PeerServices {
 public:
  ChannelEnd(uint64_t id, const Clock& clock, FeatureLevel first_level)
      : level(first_level),
        channel({*this, clock, level, raft::NodeId(id), 1000 * id},
                [this](raft::NodeId, Note note) { heard.push_back(std::move(note)); }),
        id_(id) {}

  void deliver_to(ChannelEnd& other) {
    peer::Message message = std::move(sent.front());
    sent.pop_front();
    ASSERT_TRUE(LoopChannel::carries(message));
    other.channel.receive(id_, LoopChannel::open(std::move(message)).value_or(Note{}));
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
  void broadcast(peer::Message message) override { sent.push_back(std::move(message)); }
  void post_add(std::string /*address*/, replica::AdminDone /*done*/) override {}
  void post_takeover(identity::TakeoverRequest /*request*/, TakeoverDone /*done*/) override {}
  identity::Lineage lineage() const override { return {}; }
  std::vector<std::string> rivals() const override { return {}; }

  std::atomic<FeatureLevel> level;
  std::deque<peer::Message> sent;
  std::vector<Note> heard;
  LoopChannel channel;

 private:
  raft::NodeId id_;
};

TEST(LoopChannel, DeliversNotesOnceAndInOrderAlthoughPacketsAreLost) {
  ManualClock clock;
  ChannelEnd one(1, clock, kFeatureLevelMax);
  ChannelEnd two(2, clock, kFeatureLevelMax);
  std::mt19937 random(1);
  constexpr size_t kNotes = 300;
  for (size_t step = 0; step < kNotes + 100; ++step) {
    if (step < kNotes) one.channel.broadcast({NoteKind::kRedirects, std::to_string(step)});
    for (auto [from, to] : {std::pair(&one, &two), std::pair(&two, &one)}) {
      while (!from->sent.empty())
        random() % 3 == 0 ? from->sent.pop_front() : from->deliver_to(*to);
      from->channel.look_after();
    }
    clock.advance_ms(50);
  }
  ASSERT_EQ(two.heard.size(), kNotes);
  for (size_t i = 0; i < kNotes; ++i) EXPECT_EQ(two.heard[i].body, std::to_string(i));
  EXPECT_TRUE(one.sent.empty() && two.sent.empty()) << "a settled link is silent";
}

TEST(LoopChannel, SendsALargeNoteOnceAlthoughTheBulkConnectionIsSlow) {
  ManualClock clock;
  ChannelEnd one(1, clock, kFeatureLevelMax);
  ChannelEnd two(2, clock, kFeatureLevelMax);
  const auto is_bulk = [](const peer::Message& message) {
    return std::get<peer::LoopMessage>(message).bulk;
  };
  const auto exchange = [&](bool with_bulk) {
    for (auto [from, to] : {std::pair(&one, &two), std::pair(&two, &one)}) {
      std::stable_partition(from->sent.begin(), from->sent.end(), std::not_fn(is_bulk));
      while (!from->sent.empty() && (with_bulk || !is_bulk(from->sent.front())))
        from->deliver_to(*to);
      clock.advance_ms(50);
      to->channel.look_after();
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

TEST(LoopChannel, CarriesEveryKindOfNoteAtEveryLevel) {
  std::string bundle;
  append_message(bundle, {"news", "text", true});
  const std::string survey = pack_words({"0", "17", ""});
  const std::vector<Note> notes = {{NoteKind::kWaiters, "w"},   {NoteKind::kRedirects, "r"},
                                   {NoteKind::kMessages, "m"},  {NoteKind::kQuestion, survey},
                                   {NoteKind::kAnswer, survey}, {NoteKind::kBundle, bundle},
                                   {NoteKind::kFlushed, survey}};
  for (const FeatureLevel level : {FeatureLevel(), kOneServer, kOneOrder, kFeatureLevelMax}) {
    const ManualClock clock;
    ChannelEnd one(1, clock, level);
    ChannelEnd two(2, clock, level);
    for (const Note& note : notes) {
      one.channel.broadcast(note);
      ASSERT_EQ(one.sent.size(), 1U);
      EXPECT_EQ(is_old_form(one.sent.front()), !level.has_loop_channel());
      one.deliver_to(two);
      ASSERT_EQ(two.heard.size(), 1U);
      EXPECT_EQ(two.heard[0].kind, note.kind);
      EXPECT_EQ(two.heard[0].body, note.body);
      two.heard.clear();
    }
  }
}

TEST(LoopChannel, WritesTheFormsThatEarlierVersionsRead) {
  const auto old = [](NoteKind kind, std::string body) {
    return to_old_form({kind, std::move(body)}, raft::NodeId(5), kOneOrder).at(0);
  };
  const std::string survey = pack_words({"1", "17", "words"});
  EXPECT_THAT(std::get<peer::Request>(old(NoteKind::kWaiters, "x")).words,
              ElementsAre("loops", "w", "x"));
  EXPECT_THAT(std::get<peer::Request>(old(NoteKind::kAnswer, survey)).words,
              ElementsAre("surveyed", "1", "17", "words"));
  EXPECT_EQ(std::get<peer::PublishedMessage>(old(NoteKind::kMessages, "x")).channel,
            "__watch__:packet");
  EXPECT_EQ(std::get<peer::PublishedMessage>(old(NoteKind::kFlushed, survey)).message,
            pack_words({"5", "1", "17"}));
}

TEST(LoopChannel, IgnoresANoteOfALaterVersion) {
  EXPECT_FALSE(LoopChannel::open(peer::LoopMessage{kNoteKinds, false, "x"}).has_value());
}

}  // namespace
}  // namespace kvorum::server
