#include "frontend/consul/agents/caller_names.h"

#include <utility>

#include "client/instance.h"

namespace kvorum::consul::agents {

namespace {

// A container may get the address of another soon after that has ended.
constexpr std::chrono::seconds kCallerNameIsFresh{5};
constexpr std::chrono::seconds kNamelessIsFresh{30};
constexpr std::chrono::milliseconds kLookupPatience{1000};
constexpr std::chrono::milliseconds kLookupTick{100};
constexpr size_t kLookupThreadsMax = 128;

}  // namespace

CallerNames::CallerNames(net::EventLoop& loop)
    : loop_(loop), resolver_(loop), timer_(loop, [this] { tick(); }) {}

std::optional<std::string> CallerNames::find(const std::string& address) const {
  const auto known = known_.find(address);
  return known == known_.end() ? std::nullopt : std::optional(known->second.name);
}

void CallerNames::look_up(const std::string& address, std::function<void()> done) {
  const auto [lookup, is_new] = lookups_.try_emplace(address, Lookup{loop_.now()});
  lookup->second.waiting.push_back(std::move(done));
  if (!timer_.armed()) timer_.once(kLookupTick);
  if (!is_new || threads_ >= kLookupThreadsMax) return;
  ++threads_;
  resolver_.lookup_name(address, [this, address](const std::string& name) {
    --threads_;
    settle(address, client::is_plain_name(name) ? name : "");
  });
}

void CallerNames::settle(const std::string& address, const std::string& name) {
  known_[address] = {name, loop_.now()};
  if (!timer_.armed()) timer_.once(kLookupTick);
  const auto lookup = lookups_.extract(address);
  if (lookup.empty()) return;
  for (const auto& done : lookup.mapped().waiting) done();
}

void CallerNames::tick() {
  const Monotonic now = loop_.now();
  std::erase_if(known_, [now](const auto& each) {
    const Known& known = each.second;
    return now - known.at > (known.name.empty() ? kNamelessIsFresh : kCallerNameIsFresh);
  });
  std::vector<std::string> overdue;
  for (const auto& [address, lookup] : lookups_) {
    if (now - lookup.began > kLookupPatience) overdue.push_back(address);
  }
  for (const std::string& address : overdue) give_up(address);
  if (!known_.empty() || !lookups_.empty()) timer_.once(kLookupTick);
}

}  // namespace kvorum::consul::agents
