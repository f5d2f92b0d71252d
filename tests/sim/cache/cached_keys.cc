#include "tests/sim/cache/cached_keys.h"

#include <algorithm>
#include <array>

#include "base/parse_number.h"

namespace kvorum::sim {

namespace {

constexpr size_t kCachedKeys = 60;
constexpr std::string_view kEndlessPrefix = "endless:";
// Longer than any clock is wrong.
constexpr uint64_t kLongLifeMs = uint64_t{365} * 86'400'000;

struct CachedType {
  Words (*write)(const std::string& key, const std::string& version, const std::string& value);
  // The reply ends with the value of the last write.
  Words (*read)(const std::string& key);
};

constexpr std::array<CachedType, 5> kCachedTypes = {{
    {[](const auto& key, const auto&, const auto& value) {
       return Words{"SET", key, value};
     },
     [](const auto& key) {
       return Words{"GET", key};
     }},
    {[](const auto& key, const auto& version, const auto& value) {
       return Words{"HSET", key, "last", value, version, value};
     },
     [](const auto& key) {
       return Words{"HGET", key, "last"};
     }},
    {[](const auto& key, const auto&, const auto& value) {
       return Words{"RPUSH", key, value};
     },
     [](const auto& key) {
       return Words{"LINDEX", key, "-1"};
     }},
    {[](const auto& key, const auto& version, const auto& value) {
       return Words{"ZADD", key, version, value};
     },
     [](const auto& key) {
       return Words{"ZRANGE", key, "-1", "-1"};
     }},
    {[](const auto& key, const auto&, const auto& value) {
       return Words{"XADD", key, "*", "last", value};
     },
     [](const auto& key) { return Words{"XREVRANGE", key, "+", "-", "COUNT", "1"}; }},
}};

// Empty if the reply has none.
const std::string& last_string_in(const resp::Value& reply) {
  const resp::Value* value = &reply;
  while (!value->elements.empty()) value = &value->elements.back();
  return value->text;
}

}  // namespace

CachedKeys::CachedKeys(World& world) : world_(world) {
  for (size_t i = 0; i < kCachedKeys; ++i) {
    const Life life = world_.one_in(6)   ? Life::kEndless
                      : world_.one_in(5) ? Life::kShort
                                         : Life::kLong;
    keys_.push_back({fmt::format("{}{}", life == Life::kEndless ? kEndlessPrefix : "key:", i),
                     world_.one_in(3) ? 0 : world_.random(kCachedTypes.size()), life});
  }
}

bool CachedKeys::never_has_deadline(std::string_view name) {
  return name.starts_with(kEndlessPrefix);
}

// The first keys are used most, so some collections grow large.
CachedKeys::Key& CachedKeys::draw_key() {
  return keys_[world_.random(1 + world_.random(keys_.size()))];
}

void CachedKeys::write(CacheConnection& connection) {
  Key& key = draw_key();
  if (key.outcomes.back() == Outcome::kOpen) return;
  const std::string version = std::to_string(key.outcomes.size());
  key.outcomes.push_back(Outcome::kOpen);
  const auto ended = [this, &key](const resp::Value& reply) { write_ended(key, reply); };
  if (world_.one_in(20)) return connection.send({"DEL", key.name}, ended);
  const std::string value =
      fmt::format("{}.{}", version, std::string(world_.random(world_.one_in(5) ? 400 : 40), 'x'));
  connection.send(kCachedTypes[key.type].write(key.name, version, value), ended);
  if (key.life == Life::kEndless) return;
  const uint64_t life_ms = 1 + world_.random(1000) + (key.life == Life::kLong ? kLongLifeMs : 0);
  connection.send({"PEXPIRE", key.name, std::to_string(life_ms)});
}

void CachedKeys::write_ended(Key& key, const resp::Value& reply) {
  const uint64_t version = key.outcomes.size() - 1;
  if (!reply.is_error()) {
    key.outcomes.back() = Outcome::kAcknowledged;
    key.applied = version;
    key.floor = std::max(key.floor, version);
  } else if (reply.text.starts_with("UNCERTAIN ")) {
    key.outcomes.back() = Outcome::kUnknown;
  } else {
    key.outcomes.back() = Outcome::kRefused;
    if (key.applied == version) world_.violated("a refused write of {} was read", key.name);
    if (reply.text.starts_with("OOM ") && !allows_oom_) {
      world_.violated("a write of {} gets OOM, although every key may be evicted", key.name);
    }
  }
}

void CachedKeys::read(CacheConnection& connection) {
  Key& key = draw_key();
  connection.send(kCachedTypes[key.type].read(key.name),
                  [this, &key, floor = key.floor, applied = key.applied](const resp::Value& reply) {
                    if (reply.is_error()) return;
                    const std::string& value = last_string_in(reply);
                    if (!value.empty()) return check_version(key, floor, value);
                    // A new leader's time may be behind, so only an expired key may return.
                    if (key.life != Life::kShort) key.floor = std::max(key.floor, applied + 1);
                  });
}

// `floor` is that of the key when the read began.
void CachedKeys::check_version(Key& key, uint64_t floor, const std::string& value) {
  ++hits_;
  const uint64_t version = parse_number<uint64_t>(value.substr(0, value.find('.'))).value_or(0);
  if (version >= key.outcomes.size() || key.outcomes[version] == Outcome::kRefused) {
    world_.violated("{} has the value {:.20}, which no write has given it", key.name, value);
  }
  if (version < floor && key.outcomes[version] != Outcome::kUnknown) {
    world_.violated("{} is read in version {}, but those before {} were gone", key.name, version,
                    floor);
  }
  key.applied = std::max(key.applied, version);
  key.floor = std::max(key.floor, version);
}

}  // namespace kvorum::sim
