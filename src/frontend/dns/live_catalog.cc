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
constexpr size_t kWarningsPerPeriodMax = 20;
constexpr size_t kLoggedBytesMax = 300;

std::vector<client::Mirror::Source> sources_of(const Settings& settings) {
  std::vector<client::Mirror::Source> sources{
      {settings.options.record_prefix, kRecordValueBytesMax, true}};
  for (const std::string& prefix : settings.service_prefixes) {
    sources.push_back({prefix, client::kInstanceBytesMax, sources.size() == 1});
  }
  return sources;
}

// The reply of PTTL, or of HPTTL for one field. A field is also missing if its key changed type.
int64_t ttl_in(const resp::Value& reply) {
  const resp::Value& ttl = reply.elements.empty() ? reply : reply.elements[0];
  return ttl.type == resp::Value::Type::kInteger ? ttl.integer : -2;
}

}  // namespace

LiveCatalog::LiveCatalog(net::EventLoop& loop, const Settings& settings, Backend& backend,
                         std::function<void()> on_checked)
    : loop_(loop),
      settings_(settings),
      backend_(backend),
      on_checked_(std::move(on_checked)),
      mirror_(loop, access(), sources_of(settings), *this, {}),
      timer_(loop, [this] { look_after(); }),
      // Whoever has abandoned the catalog may still be using it.
      abandoned_timer_(loop, [this] {
        catalog_.reset();
        if (catalog() == nullptr) served_.reset();
        on_checked_();
      }) {
  timer_.every(kLookPeriod);
}

client::LocalAccess LiveCatalog::access() {
  return {[this](net::Fd socket) { backend_.accept(std::move(socket)); },
          [this] {
            return client::Request{"HELLO",    "3",       "AUTH", settings_.options.user,
                                   password(), "SETNAME", "dns"};
          }};
}

// Loading takes a small share of the time, however often a group that does not fit changes. A
// single repair does not wait for that.
void LiveCatalog::look_after() {
  constexpr int kPausesPerLoadMax = 20;
  warnings_ = 0;
  warned_key_.clear();
  if (!mirror_.is_loaded()) return on_checked_();  // checks may have waited for a connection
  const Monotonic since_load = loop_.now() - load_begun_;
  if (!catalog_->may_fit_again() || since_load <= pauses_per_load_ * load_time_) return;
  const bool was_quiet = since_load > 2 * kPausesPerLoadMax * load_time_ + 2 * kLookPeriod;
  pauses_per_load_ = was_quiet ? 1 : std::min(2 * pauses_per_load_, kPausesPerLoadMax);
  mirror_.reload();
}

void LiveCatalog::abandoned(const client::Error* why) {
  checks_ = 0;
  abandoned_timer_.once({});
  if (why == nullptr) {
    const Monotonic patience = std::chrono::milliseconds(settings_.options.max_stale_ms);
    if (mirror_.is_loaded()) served_until_ = loop_.now() + std::max(patience, 3 * load_time_);
    return;
  }
  served_until_ = {};
  if (why->kind == client::ErrorKind::kNodeFailed) return;
  if (why->kind == client::ErrorKind::kWrongPassword) verbatim_password_ = !verbatim_password_;
  if (why->message != last_failure_ && why->kind != client::ErrorKind::kLoading) {
    const bool denied = why->lacks_access() || why->kind == client::ErrorKind::kWrongPassword;
    const std::string until =
        denied ? fmt::format("dns.user '{}' may read the keys {}* and {}*", settings_.options.user,
                             settings_.options.record_prefix, settings_.service_prefixes.front())
               : "it can load its records";
    backend_.warn(fmt::format("DNS answers SERVFAIL until {}: {}", until, why->message));
  }
  if (!why->is_temporary()) backend_.end_loading();
  last_failure_ = why->message;
}

void LiveCatalog::clear() {
  abandoned_timer_.cancel();
  catalog_ = std::make_shared<Catalog>(settings_);
  load_begun_ = clock_.monotonic();
}

void LiveCatalog::apply(const Change& change) {
  Change dated = change;
  if (!mirror_.is_loaded() && change.revision <= mirror_.load_revision()) {
    dated.revision = 0;  // only a later change can repair a group that was left out
  }
  const std::optional<Settings::Place> place = settings_.place_of(change.item.first);
  // Where the prefixes overlap, the mirror has applied the larger limit.
  if (place && place->is_service && dated.value.size() > client::kInstanceBytesMax) {
    dated.value.clear();
    dated.withheld = true;
  }
  const std::string problem = catalog_->apply(dated);
  const bool is_repeated = change.kind == Change::Kind::kOther &&
                           std::exchange(warned_key_, change.item.first) == change.item.first;
  if (!problem.empty() && !is_repeated && ++warnings_ <= kWarningsPerPeriodMax) {
    warn_about(change.item.first, problem + " ('kvorum check-dns' lists all such keys)");
  }
  while (catalog_->overflows()) {
    const std::optional<std::string> group = catalog_->leave_out_largest();
    if (!group) {
      return mirror_.abandon(client::Error{{"they need more memory; increase dns.cache_bytes"}},
                             kPauseAfterOverflow);
    }
    warn_about(*group, "needs too much memory, and gets SERVFAIL; increase dns.cache_bytes");
  }
}

void LiveCatalog::commit(bool loaded) {
  if (loaded) {
    load_time_ = clock_.monotonic() - load_begun_;
    catalog_->tree().set_serial_offset(backend_.serial_offset());
    catalog_->tree().start_journal(revision());
    served_ = catalog_;
    last_failure_.clear();
    backend_.end_loading();
    on_checked_();
  }
  if (on_progress_) on_progress_();
}

void LiveCatalog::warn_about(const std::string& key, std::string_view problem) {
  std::string message = "DNS skips ";
  resp::append_quoted(message, key.substr(0, kLoggedBytesMax));
  backend_.warn(fmt::format("{}, which {}", message, problem));
}

void LiveCatalog::start_checks() {
  if (catalog() == nullptr || checks_ > 0 || !mirror_.is_subscribed()) return;
  for (const Item& item : served_->take_checks()) {
    client::Request request{"PTTL", item.first};
    if (item.second) request = {"HPTTL", item.first, "FIELDS", "1", *item.second};
    ++checks_;
    mirror_.ask(request, [this, item, asked = clock_.monotonic()](const resp::Value& reply) {
      if (reply.is_error()) {
        const client::Error error = client::classify(reply.text);
        if (error.kind != client::ErrorKind::kWrongType) return mirror_.abandon(error);
      }
      served_->checked(item, ttl_in(reply), asked);
      if (--checks_ == 0) on_checked_();
    });
  }
}

}  // namespace kvorum::dns
