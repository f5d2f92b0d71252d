#include "tests/sim/clients/lifetimes.h"

#include <algorithm>

#include "state/collection/hash.h"

namespace kvorum::sim {

namespace {

constexpr size_t kLookedAt = 40;  // only the newest keys are checked
// How much ClusterTime's steering may add to a time to live, besides clock drift.
constexpr Time kFasterPart = 100;
constexpr Time kSlowerPart = 10;
// A restarted leader uses the time of the newest entry until it knows the other clocks.
constexpr Time kInexact = 5 * kSecond;
constexpr Time kLateMax = 1500 * kMillisecond;
constexpr Time kSettledAfter = 2500 * kMillisecond;  // after the end of faults

constexpr const char* kLastingFields = "lasting";

std::string name_of(uint64_t key) {
  return fmt::format("lasting:{}", key);
}
bool is_field(uint64_t key) {
  return key % 2 == 1;
}
std::string field_of(uint64_t key) {
  return element_text(key / 2);
}

}  // namespace

std::vector<Words> Lifetimes::commands_of(uint64_t key) const {
  const std::string time = std::to_string(keys_[key].lives / kMillisecond);
  if (!is_field(key)) return {{"SET", name_of(key), "x", "PX", time}};
  const std::string field = field_of(key);
  if (key % 4 == 1) return {{"HSETEX", kLastingFields, "PX", time, "FIELDS", "1", field, "x"}};
  return {{"HSET", kLastingFields, field, "x"},
          {"HPEXPIRE", kLastingFields, time, "FIELDS", "1", field}};
}

bool Lifetimes::exists(command::Keyspace& keys, uint64_t key) {
  if (!is_field(key)) return keys.find(name_of(key)).has_value();
  const std::optional<storage::Record> record = keys.find(kLastingFields);
  if (!record) return false;
  command::Hash hash(keys, record->value);
  return hash.find(field_of(key)).has_value();
}

bool Lifetimes::is_stored(storage::View& view, uint64_t key) {
  command::Keyspace at_no_time(view, 0, 0);
  return exists(at_no_time, key);
}

uint64_t Lifetimes::draw() {
  const Time lives = 1 + world_.random(world_.chance(50) ? 500 : 8000);
  Key& key = keys_.emplace_back();
  key.lives = lives * kMillisecond;
  key.set_from = world_.now();
  return keys_.size() - 1;
}

void Lifetimes::acknowledged(uint64_t key) {
  keys_[key].set_by = world_.now();
  acknowledged_.push_back(key);
}

std::optional<uint64_t> Lifetimes::some_key() {
  if (acknowledged_.empty()) return std::nullopt;
  return *(acknowledged_.rbegin() +
           static_cast<ptrdiff_t>(world_.random(std::min(acknowledged_.size(), kLookedAt))));
}

// A restarted leader sets the time to that of the clocks. It may have drifted away from them since
// the start.
Time Lifetimes::early_max(const Key& key) const {
  return key.lives / kFasterPart + 2 * world_.now() * drift_ppm_ / 1'000'000 + kInexact;
}

std::optional<Time> Lifetimes::gone_by(const Key& key) const {
  if (!calm_since_) return std::nullopt;
  const Time slower = key.lives / kSlowerPart + 2 * key.lives * drift_ppm_ / 1'000'000;
  return std::max(*key.set_by + key.lives + slower, *calm_since_ + kSettledAfter) + kLateMax;
}

void Lifetimes::seen(raft::NodeId node, uint64_t number, bool present, Time asked) {
  const Key& key = keys_[number];
  if (!key.set_by || *key.set_by > asked) return;
  const Time lived = world_.now() - key.set_from;
  if (!present && lived + early_max(key) < key.lives) {
    world_.violated("n{}: a key that lives {} ms is gone after {} ms", node,
                    key.lives / kMillisecond, lived / kMillisecond);
  }
  const std::optional<Time> gone = gone_by(key);
  if (present && gone && asked > *gone) {
    world_.violated("n{}: a key that lives {} ms is there after {} ms", node,
                    key.lives / kMillisecond, (asked - *key.set_by) / kMillisecond);
  }
}

// The next leader may be behind by the time that a note takes.
void Lifetimes::agrees(raft::NodeId node, uint64_t number, bool present, Time asked,
                       raft::Term term) {
  Key& key = keys_[number];
  if (!key.set_by || *key.set_by > asked) return;
  if (!present && (!key.gone || key.gone_term != term)) {
    key.gone = world_.now();
    key.gone_term = term;
  }
  if (present && key.gone && key.gone_term == term && asked > *key.gone) {
    world_.violated("n{}: a key is there again, {} ms after it was gone", node,
                    (asked - *key.gone) / kMillisecond);
  }
}

void Lifetimes::check_final_state(raft::NodeId node, storage::View& view) {
  for (uint64_t key = 0; key < keys_.size(); ++key) {
    if (is_stored(view, key)) seen(node, key, true, world_.now());
  }
}

}  // namespace kvorum::sim
