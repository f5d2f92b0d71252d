#include "tests/sim/clients/consumers.h"

#include <algorithm>

#include "tests/sim/clients/writes.h"

namespace kvorum::sim {

using command::StreamId;

namespace {

constexpr const char* kStream = "jobs";
constexpr const char* kGroup = "workers";
// The field of every entry.
constexpr const char* kField = "job";

StreamId id_in(const std::string& text) {
  return command::parse_stream_id(text).value_or(StreamId{});
}

}  // namespace

Task Consumers::draw() {
  const uint64_t die = world_.random(10);
  if (die < 3) return add();
  if (!has_group_) return create_group();
  if (die < 6) return read();
  return die == 6 || unacknowledged_.empty() ? claim() : acknowledge();
}

// It may exist already, if an earlier answer was lost.
Task Consumers::create_group() {
  return {.commands = {{"XGROUP", "CREATE", kStream, kGroup, "0", "MKSTREAM"}},
          .may_fail = true,
          .answered = [this](const Words&) { has_group_ = true; }};
}

Task Consumers::add() {
  const uint64_t number = entries_.size();
  entries_.emplace_back();
  return {.commands = {{"XADD", kStream, "*", kField, element_text(number)}},
          .answered =
              [this, number](const Words& reply) {
                entries_[number].added = Fate::kAcknowledged;
                check_id(number, reply[0]);
              },
          .refused = [this, number] { entries_[number].added = Fate::kRefused; }};
}

Task Consumers::read() {
  const std::string consumer = fmt::format("c{}", world_.random(3));
  const bool as_new = world_.chance(80);
  return {
      .commands = {{"XREADGROUP", "GROUP", kGroup, consumer, "COUNT",
                    std::to_string(1 + world_.random(5)), "STREAMS", kStream, as_new ? ">" : "0"}},
      .answered = [this, as_new, asked = world_.now()](const Words& reply) {
        deliver(reply, asked, as_new);
      }};
}

Task Consumers::claim() {
  const std::string consumer = fmt::format("c{}", world_.random(3));
  return {.commands = {{"XAUTOCLAIM", kStream, kGroup, consumer, std::to_string(world_.random(100)),
                        "0", "COUNT", "5"}},
          .answered = [this, asked = world_.now()](const Words& reply) {
            deliver(reply, asked, false);
          }};
}

Task Consumers::acknowledge() {
  std::swap(unacknowledged_[world_.random(unacknowledged_.size())], unacknowledged_.back());
  const uint64_t number = unacknowledged_.back();
  unacknowledged_.pop_back();
  Entry& entry = entries_[number];
  entry.acknowledgement = Fate::kOpen;
  return {.commands = {{"XACK", kStream, kGroup, entry.id.to_string()}},
          .answered =
              [this, number](const Words& reply) {
                if (reply[0] != "1") world_.violated("entry {} is no longer pending", number);
                entries_[number].acknowledgement = Fate::kAcknowledged;
                entries_[number].acknowledged_at = world_.now();
              },
          .refused =
              [this, number] {
                entries_[number].acknowledgement = Fate::kRefused;
                unacknowledged_.push_back(number);
              }};
}

void Consumers::deliver(const Words& reply, Time asked, bool as_new) {
  for (size_t i = 1; i + 1 < reply.size(); ++i) {
    if (reply[i] != kField) continue;
    const uint64_t number = number_in(reply[i + 1]);
    if (number == 0 || number >= entries_.size()) world_.violated("entry {} is unknown", number);
    check_id(number, reply[i - 1]);
    Entry& entry = entries_[number];
    if (entry.added == Fate::kRefused) {
      world_.violated("entry {} was refused, and delivered", number);
    }
    if (as_new && std::exchange(entry.was_new, true)) {
      world_.violated("entry {} was new to two consumers", number);
    }
    if (entry.acknowledgement == Fate::kAcknowledged && entry.acknowledged_at < asked) {
      world_.violated("entry {} was acknowledged, and comes back", number);
    }
    if (!std::exchange(entry.known, true)) unacknowledged_.push_back(number);
  }
}

void Consumers::check_id(uint64_t number, const std::string& id) {
  StreamId& known = entries_[number].id;
  if (known != StreamId{} && known != id_in(id)) {
    world_.violated("entry {} has the ids {} and {}", number, known.to_string(), id);
  }
  known = id_in(id);
}

void Consumers::check_final_state(const Ask& ask) {
  const Words all = ask({"XRANGE", kStream, "-", "+"});
  std::set<uint64_t> present;
  for (size_t i = 0; i + 2 < all.size(); i += 3) {
    const uint64_t number = number_in(all[i + 2]);
    if (!present.insert(number).second) world_.violated("entry {} was added twice", number);
    check_id(number, all[i]);
  }
  std::set<StreamId> pending;
  StreamId last;
  if (has_group_) {
    const Words rows = ask({"XPENDING", kStream, kGroup, "-", "+", "1000000"});
    for (size_t i = 0; i < rows.size(); i += 4) pending.insert(id_in(rows[i]));
    const Words group = ask({"XINFO", "GROUPS", kStream});
    last = id_in(*(std::ranges::find(group, "last-delivered-id") + 1));
  }
  for (uint64_t number = 1; number < entries_.size(); ++number) {
    const Fate added = entries_[number].added;
    const bool is_present = present.contains(number);
    if (is_present && added == Fate::kRefused) {
      world_.violated("entry {} was refused, and added", number);
    }
    if (!is_present && added == Fate::kAcknowledged) world_.violated("entry {} is lost", number);
    if (is_present && has_group_) check_entry(number, last, pending.contains(entries_[number].id));
  }
}

// `last` was delivered last.
void Consumers::check_entry(uint64_t number, StreamId last, bool pending) const {
  const Entry& entry = entries_[number];
  if (entry.id > last && entry.known) {
    world_.violated("entry {} was delivered, and would be again", number);
  }
  if (entry.id <= last && !pending && entry.acknowledgement == Fate::kRefused) {
    world_.violated("entry {} was delivered, and nobody must acknowledge it", number);
  }
  if (pending && entry.acknowledgement == Fate::kAcknowledged) {
    world_.violated("entry {} was acknowledged, and is pending", number);
  }
}

}  // namespace kvorum::sim
