#include "frontend/dns/live_catalog.h"

#include <algorithm>
#include <utility>

#include "client/instance.h"
#include "frontend/dns/record_lines.h"
#include "resp/quoting.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::seconds kLookPeriod{1};
// A load that overflows is expensive.
constexpr std::chrono::seconds kPauseAfterOverflow{2};
constexpr std::chrono::milliseconds kSharedCheckTimeMax{500};
constexpr size_t kWarningsPerPeriodMax = 20;
constexpr size_t kLoggedBytesMax = 300;

// The reply of PTTL, or of HPTTL for one field. A field is also missing if its key changed type.
int64_t ttl_in(const resp::Value& reply) {
  const resp::Value& ttl = reply.elements.empty() ? reply : reply.elements[0];
  return ttl.type == resp::Value::Type::kInteger ? ttl.integer : -2;
}

}  // namespace

LiveCatalog::LiveCatalog(net::EventLoop& loop, const Settings& settings, Backend& backend,
                         client::LiveRegistry* shared, std::function<void()> on_change)
    : loop_(loop),
      settings_(settings),
      backend_(backend),
      on_change_(std::move(on_change)),
      shared_(shared),
      live_(shared),
      timer_(loop, [this] { tick(); }),
      // Whoever has abandoned the catalog may still be using it.
      abandoned_timer_(loop,
                       [this] {
                         catalog_.reset();
                         if (served() == nullptr) served_.reset();
                         on_change_();
                       }),
      leaving_timer_(loop, [this] {
        shared_->remove(*this);
        use_own_registry();
      }) {
  shared != nullptr ? shared->add(*this) : use_own_registry();
  timer_.every(kLookPeriod);
}

void LiveCatalog::use_own_registry() {
  live_ = &own_.emplace(loop_, backend_.own_access("dns"), settings_.layout);
  is_leaving_ = false;
  live_->add(*this);
}

std::vector<client::Mirror::Source> LiveCatalog::sources() const {
  return {{settings_.options.record_prefix, kRecordValueBytesMax, true}};
}

// Answers

Catalog* LiveCatalog::served() const {
  return is_loaded_ || loop_.now() < served_until_ ? served_.get() : nullptr;
}

// Consul's names need no catalog, so they stay with the shared registry.
View LiveCatalog::view() {
  client::LiveRegistry& model = shared_ != nullptr ? *shared_ : *live_;
  const bool is_changing = model.is_changing() || live_->is_changing();
  is_awaited_ |= is_changing;
  return {served(), model.is_loaded() ? &model.registry() : nullptr, is_changing,
          !checks_are_late()};
}

// On the shared connection, they can be behind a read of the Consul port that waits for a leader.
// Nothing expires meanwhile.
bool LiveCatalog::checks_are_late() const {
  return !own_ && checks_ > 0 && loop_.now() - checks_begun_ > kSharedCheckTimeMax;
}

void LiveCatalog::wake() {
  if (std::exchange(is_awaited_, false) || checks_are_late()) on_change_();
}

void LiveCatalog::start_checks() {
  if (served() == nullptr || checks_ > 0 || is_leaving_ || !live_->mirror().is_subscribed()) return;
  checks_begun_ = loop_.now();
  for (const Item& item : served_->lifetimes().take_checks()) {
    client::Request request{"PTTL", item.first};
    if (item.second) request = {"HPTTL", item.first, "FIELDS", "1", *item.second};
    ++checks_;
    const auto take = [this, item, asked_of = live_,
                       asked = clock_.monotonic()](const resp::Value& reply) {
      if (is_leaving_ || asked_of != live_) return;
      if (reply.is_error()) {
        const client::Error error = client::classify(reply.text);
        if (error.kind != client::ErrorKind::kWrongType) return give_up(&error);
      }
      served_->lifetimes().checked(item, ttl_in(reply), asked);
      if (--checks_ == 0) on_change_();
    };
    live_->mirror().ask(request, take);
  }
}

// Failures

// Loading takes a small share of the time, however often a group that does not fit changes. A
// single repair does not wait for that.
void LiveCatalog::tick() {
  constexpr int kPausesPerLoadMax = 20;
  warnings_ = 0;
  warned_key_.clear();
  if (!is_loaded_) return on_change_();  // checks may have waited for a connection
  const Monotonic since_load = loop_.now() - load_begun_;
  if (!catalog_->may_fit_again() || since_load <= pauses_per_load_ * load_time_) return;
  if (live_->is_changing()) return;
  const bool was_quiet = since_load > 2 * kPausesPerLoadMax * load_time_ + 2 * kLookPeriod;
  pauses_per_load_ = was_quiet ? 1 : std::min(2 * pauses_per_load_, kPausesPerLoadMax);
  give_up(nullptr);
}

void LiveCatalog::give_up(const client::Error* why, std::chrono::milliseconds pause) {
  if (own_) return why != nullptr ? own_->mirror().abandon(*why, pause) : own_->mirror().reload();
  abandoned(why);
  leave(why);
}

bool LiveCatalog::leaves_after(const client::Error& why) const {
  return !own_ && why.lacks_access();
}

void LiveCatalog::leave(const client::Error* why) {
  if (std::exchange(is_leaving_, true)) return;
  backend_.warn(fmt::format(
      "until the next start, DNS keeps its own copy of the service registry, which takes more "
      "memory: {}",
      why != nullptr ? why->message : "some records have exceeded dns.cache_bytes"));
  leaving_timer_.once({});
}

void LiveCatalog::abandoned(const client::Error* why) {
  if (is_leaving_) return;
  checks_ = 0;
  if (catalog_) catalog_->freeze();
  abandoned_timer_.once({});
  const bool was_loaded = std::exchange(is_loaded_, false);
  if (why == nullptr) {
    const Monotonic patience = std::chrono::milliseconds(settings_.options.max_stale_ms);
    if (was_loaded) served_until_ = loop_.now() + std::max(patience, 3 * load_time_);
    // The rest of a transaction would never come.
    if (was_loaded && live_->is_changing()) served_until_ = {};
    return;
  }
  served_until_ = {};
  if (why->kind == client::ErrorKind::kNodeFailed) return;
  if (leaves_after(*why)) leave(why);
  if (why->message != last_failure_ && why->kind != client::ErrorKind::kLoading) {
    const bool denied = why->lacks_access() || why->kind == client::ErrorKind::kWrongPassword;
    // A password without a user is that of `default`.
    const std::string user = settings_.options.user.empty() ? "default" : settings_.options.user;
    const std::string until =
        denied ? fmt::format("dns.user '{}' may read the keys {}* and {}*", user,
                             settings_.options.record_prefix, settings_.service_prefixes.front())
               : "it can load its records";
    backend_.warn(fmt::format("DNS answers SERVFAIL until {}: {}", until, why->message));
  }
  if (!why->is_temporary()) backend_.end_loading(false);
  last_failure_ = why->message;
}

// Changes

void LiveCatalog::clear() {
  if (is_leaving_) return;
  abandoned_timer_.cancel();
  catalog_ = std::make_shared<Catalog>(settings_, live_->registry(), feeds_registry());
  load_begun_ = clock_.monotonic();
}

void LiveCatalog::apply(const Change& change) {
  if (!is_leaving_) catalog_->prepare(change);
}

void LiveCatalog::applied(const Change& change) {
  const std::optional<Settings::Place> place = settings_.place_of(change.item.first);
  if (is_leaving_ || !place) return;
  // Where prefixes overlap, the mirror has applied the largest limit.
  const size_t bytes_max =
      place->is_service ? client::record_bytes_max(place->path) : kRecordValueBytesMax;
  const bool is_long = change.value.size() > bytes_max;
  // Only a later change can repair a group that was left out.
  const bool is_old = !is_loaded_ && change.revision <= live_->mirror().load_revision();
  std::optional<Change> adapted;
  if (is_long || is_old) adapted = change;
  if (is_old) adapted->revision = 0;
  if (is_long) adapted->value.clear();
  if (is_long) adapted->withheld = true;
  const std::string problem = catalog_->apply(adapted ? *adapted : change);
  const bool is_repeated = change.kind == Change::Kind::kOther &&
                           std::exchange(warned_key_, change.item.first) == change.item.first;
  if (!problem.empty() && !is_repeated && ++warnings_ <= kWarningsPerPeriodMax) {
    warn_about(change.item.first, problem + " ('kvorum check-dns' lists all such keys)");
  }
  while (catalog_->overflows()) {
    const std::optional<std::string> group = catalog_->leave_out_largest();
    if (!group) {
      const client::Error why{{"they need more memory; increase dns.cache_bytes"}};
      return give_up(&why, kPauseAfterOverflow);
    }
    warn_about(*group, "needs too much memory, and gets SERVFAIL; increase dns.cache_bytes");
  }
}

void LiveCatalog::commit(bool loaded) {
  if (is_leaving_) return;
  if (loaded) {
    load_time_ = clock_.monotonic() - load_begun_;
    catalog_->tree().set_serial_offset(backend_.serial_offset());
    catalog_->tree().start_journal(revision());
    served_ = catalog_;
    is_loaded_ = true;
    last_failure_.clear();
    backend_.end_loading(true);
  }
  if (std::exchange(is_awaited_, false) || loaded) on_change_();
  if (on_progress_) on_progress_();
}

void LiveCatalog::warn_about(const std::string& key, std::string_view problem) {
  std::string message = "DNS skips ";
  resp::append_quoted(message, key.substr(0, kLoggedBytesMax));
  backend_.warn(fmt::format("{}, which {}", message, problem));
}

}  // namespace kvorum::dns
