#include "tests/sim/clients/registrations.h"

#include <algorithm>

#include "tests/sim/clients/writes.h"

namespace kvorum::sim {

namespace {

constexpr size_t kRecentRegistrations = 4;
constexpr uint64_t kRenewalMsMax = 3000;
constexpr const char* kOwner = "owner";

// The words in the reply of FETCH for one string.
enum FetchedWord : uint8_t { kFrom, kName, kType, kChanged, kLeft, kValue, kFetchedWords };

std::string registration_key(size_t number) {
  return fmt::format("registration:{}", number);
}

}  // namespace

Task Registrations::draw() {
  if (acknowledged_.empty() || world_.one_in(5)) return create();
  return world_.one_in(5) ? renew_as_stranger(some_recent()) : renew(some_recent());
}

size_t Registrations::some_recent() {
  const size_t back = world_.random(std::min(acknowledged_.size(), kRecentRegistrations));
  return acknowledged_[acknowledged_.size() - 1 - back];
}

Task Registrations::create() {
  const size_t number = registrations_.size();
  registrations_.emplace_back();
  const std::string key = registration_key(number);
  const std::string lives = std::to_string(1 + world_.random(kRenewalMsMax));
  return {.commands = {{"SET", key, kOwner, "PX", lives}, {"PEXPIRETIME", key}, {"FETCH", key}},
          .answered = [this, number](const Words& reply) {
            if (reply.size() != 2 + kFetchedWords) world_.violated("FETCH misses a new key");
            registrations_[number].id = reply[2 + kChanged];
            registrations_[number].granted.push_back({world_.now(), number_in(reply[1])});
            acknowledged_.push_back(number);
          }};
}

Task Registrations::renew(size_t number) {
  const std::string key = registration_key(number);
  const uint64_t lives_ms = 1 + world_.random(kRenewalMsMax);
  return {.commands = {{"RENEW", key, kOwner, std::to_string(lives_ms)},
                       {"PEXPIRETIME", key},
                       {"FETCH", key}},
          .answered = [this, number, asked = world_.now(), lives_ms](const Words& reply) {
            renewed(number, asked, lives_ms, reply);
          }};
}

Task Registrations::renew_as_stranger(size_t number) {
  return {.commands = {{"RENEW", registration_key(number), "stranger", "3600000"}},
          .answered = [this, number](const Words& reply) {
            if (reply[0] != "0") world_.violated("a stranger has renewed registration {}", number);
          }};
}

void Registrations::renewed(size_t number, Time asked, uint64_t lives_ms, const Words& reply) {
  Registration& registration = registrations_[number];
  const std::optional<uint64_t> left = check_fetched(number, {reply.begin() + 2, reply.end()});
  if (left.has_value() != (reply[0] == "1")) {
    world_.violated("RENEW and FETCH disagree on whether registration {} exists", number);
  }
  if (!left) {
    if (!registration.lost) registration.lost = world_.now();
    return;
  }
  if (registration.lost && *registration.lost < asked) {
    world_.violated("registration {} was renewed after it was lost", number);
  }
  if (*left < lives_ms) {
    world_.violated("registration {} was renewed for {} ms, but has {}", number, lives_ms, *left);
  }
  registration.granted.push_back({world_.now(), number_in(reply[1])});
}

std::optional<uint64_t> Registrations::check_fetched(size_t number, const Words& reply) const {
  if (reply.size() != kFetchedWords) return std::nullopt;
  if (reply[kValue] != kOwner || reply[kChanged] != registrations_[number].id) {
    world_.violated("registration {} has changed, at {}", number, reply[kChanged]);
  }
  // Otherwise a watch would begin with a change that its client already has.
  if (EventId::parse(reply[kFrom]) < EventId::parse(reply[kChanged])) {
    world_.violated("FETCH returns change {}, but is as of {}", reply[kChanged], reply[kFrom]);
  }
  const uint64_t left = number_in(reply[kLeft]);
  if (left > kRenewalMsMax) world_.violated("registration {} lives {} ms", number, left);
  return left;
}

void Registrations::check_read(const command::CommandTable& table, storage::View& view,
                               Time asked) {
  if (acknowledged_.empty()) return;
  const size_t number = some_recent();
  UnixMillis promised = 0;
  for (const Granted& granted : registrations_[number].granted) {
    if (granted.acknowledged < asked) promised = std::max(promised, granted.deadline);
  }
  if (promised == 0) return;
  const Words reply = answer(table, view, {"FETCH", registration_key(number)});
  const UnixMillis ends = view.applied_state().stamp + check_fetched(number, reply).value_or(0);
  if (ends < promised) {
    world_.violated("registration {} ends {} ms before its deadline", number, promised - ends);
  }
}

void Registrations::check_final_state(const Ask& ask) {
  for (const size_t number : acknowledged_) {
    const bool exists = check_fetched(number, ask({"FETCH", registration_key(number)})).has_value();
    if (exists && registrations_[number].lost) world_.violated("registration {} is back", number);
  }
}

}  // namespace kvorum::sim
