#include "frontend/dns/consul/stale_registry.h"

#include <array>

#include "client/change.h"

namespace kvorum::dns {

namespace {

// At most starts, a leader is heard sooner, and the registry is loaded only once.
constexpr std::chrono::seconds kPauseBeforeStaleLoad{1};

}  // namespace

StaleRegistry::StaleRegistry(net::EventLoop& loop, const Settings& settings, Backend& backend)
    : loop_(loop),
      settings_(settings),
      backend_(backend),
      access_(backend.own_access("dns-stale")),
      link_(loop, *this),
      next_load_(SystemClock().monotonic() + kPauseBeforeStaleLoad) {}

// Once there is a leader, the live registry gets dns.max_stale to load. If it fails, perhaps
// because the user has lost a permission, old answers must not hide that.
void StaleRegistry::tick(bool has_live_registry) {
  const Monotonic now = loop_.now();
  const bool is_needed = !has_live_registry && !backend_.fresh(now);
  if (is_needed) kept_until_ = now + std::chrono::milliseconds(settings_.options.max_stale_ms);
  if (has_live_registry || now > kept_until_) return drop();
  if (is_needed && !registry_ && now >= next_load_) load();
}

void StaleRegistry::load() {
  registry_.emplace(settings_.layout);
  // A watch passes over keys that its user may not read, but FETCH fails.
  const std::array<client::Request, 3> requests{
      access_.hello(), client::Request{"CLIENT", "CONSISTENCY", "EVENTUAL"},
      client::Request{"FETCH", registry_->prefixes().front()}};
  link_.call(requests, [this, left = requests.size()](const resp::Value& reply) mutable {
    if (reply.is_error()) return drop();
    if (--left == 0) subscribe();
  });
}

void StaleRegistry::subscribe() {
  client::Request request{"PSUBSCRIBE"};
  for (const std::string& prefix : registry_->prefixes()) {
    request.push_back(
        fmt::format("__watch__@{}:{}", client::kFromState, client::prefix_pattern(prefix)));
  }
  resets_due_ = registry_->prefixes().size();
  link_.subscribe(request, [this](const resp::Value& message) { on_message(message); });
}

// message = ["pmessage", name, channel, text] | ["psubscribe", name, count] | error
void StaleRegistry::on_message(const resp::Value& message) {
  using enum client::Event::Kind;
  if (message.is_error()) return drop();
  if (message.elements.size() != 4) return;
  const auto event = client::Event::parse(message.elements[2].text, message.elements[3].text);
  if (event.kind == kChange) {
    client::Change change = client::change_of_event(event);
    // The new content follows.
    if (change.kind == client::Change::Kind::kReplace) change.kind = client::Change::Kind::kRemove;
    registry_->apply(change);
  } else if (event.kind == kReset && resets_due_ > 0) {
    --resets_due_;
  } else if (event.kind == kSync) {
    is_loaded_ = true;
    link_.close();
  } else {
    drop();
  }
}

void StaleRegistry::drop() {
  link_.close();
  is_loaded_ = false;
  registry_.reset();
  next_load_ = loop_.now() + kPauseBeforeStaleLoad;
}

}  // namespace kvorum::dns
