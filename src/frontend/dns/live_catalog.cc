#include "frontend/dns/feed.h"

#include <algorithm>

#include "client/instance.h"
#include "resp/quoting.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::milliseconds kRetryDelayMin{20};
constexpr std::chrono::milliseconds kRetryDelayMax{5000};
constexpr std::chrono::seconds kProbePeriod{1};
constexpr std::chrono::seconds kSilenceMax{30};
constexpr size_t kWarningsPerProbeMax = 20;
constexpr size_t kLoggedBytesMax = 300;
constexpr size_t kKeysPerPage = 1000;

// The reply of PTTL, or of HPTTL for one field. A field is also missing if its key changed type.
int64_t ttl_in(const resp::Value& reply) {
  const resp::Value& ttl = reply.elements.empty() ? reply : reply.elements[0];
  return ttl.type == resp::Value::Type::kInteger ? ttl.integer : -2;
}

}  // namespace

Feed::Feed(net::EventLoop& loop, const Settings& settings, Backend& backend,
           std::function<void()> on_checked)
    : loop_(loop),
      settings_(settings),
      backend_(backend),
      on_checked_(std::move(on_checked)),
      link_(loop, *this),
      timer_(loop, [this] { link_.is_open() ? probe()
                            : attempt_      ? discard()
                                            : connect(); }) {
  timer_.once(retry_delay_);
}

template <class OnReply>
void Feed::call(const client::Request& request, OnReply on_reply) {
  if (!link_.is_open()) return;
  link_.call({&request, 1}, [this, then = std::move(on_reply)](const resp::Value& reply) {
    if (!reply.is_error()) return then(reply);
    const client::Error error = client::classify(reply.text);
    error.kind == client::ErrorKind::kWrongType ? then(reply) : abandon(error);
  });
}

void Feed::call(const client::Request& request) {
  call(request, [](const resp::Value&) {});
}

void Feed::connect() {
  timer_.every(kProbePeriod);
  const std::string& records = settings_.options.record_prefix;
  attempt_ = Attempt{client::Follower(settings_.patterns()), clock_.monotonic()};
  catalog_ = std::make_shared<Catalog>(settings_);
  const client::Request hello{"HELLO",    "3",       "AUTH", settings_.options.user,
                              password(), "SETNAME", "dns"};
  link_.call({&hello, 1}, [this](const resp::Value& reply) {
    if (!reply.is_error()) return;
    const client::Error error = client::classify(reply.text);
    if (error.kind == client::ErrorKind::kWrongPassword) verbatim_password_ = !verbatim_password_;
    abandon(error);
  });
  if (!link_.is_open()) return;
  // A node that is behind would omit keys whose renewals it lacks, and no event would add them.
  call({"CLIENT", "CONSISTENCY", "LEASE"});
  call({"FETCH", records, settings_.service_prefixes.front()});
  link_.subscribe(attempt_->follower.subscription(),
                  [this](const resp::Value& message) { on_message(message); });
  load();
  start_checks();
}

// A watch goes quiet when its user loses access to the keys, but a read fails.
void Feed::probe() {
  // Loading takes a small share of the time, however often a group that does not fit changes. A
  // single repair does not wait for that.
  constexpr int kPausesPerLoadMax = 20;
  warnings_ = 0;
  const Monotonic since_load = loop_.now() - attempt_->begun;
  if (loaded_ && catalog_->may_fit_again() && since_load > pauses_per_load_ * load_time_) {
    const bool was_quiet = since_load > 2 * kPausesPerLoadMax * load_time_ + 2 * kProbePeriod;
    pauses_per_load_ = was_quiet ? 1 : std::min(2 * pauses_per_load_, kPausesPerLoadMax);
    reload();
  } else if (!link_.awaits_reply()) {
    call({"FETCH", settings_.options.record_prefix, settings_.service_prefixes.front()});
  } else if (loop_.now() - link_.active_at() > kSilenceMax) {
    abandon("the node does not reply");
  }
}

void Feed::on_link_lost(const client::Error& error) {
  error.kind == client::ErrorKind::kNodeFailed ? disconnect() : abandon(error);
}

void Feed::abandon(const client::Error& why) {
  if (why.message != last_failure_ && why.kind != client::ErrorKind::kLoading) {
    const bool denied = why.lacks_access() || why.kind == client::ErrorKind::kWrongPassword;
    const std::string until =
        denied ? fmt::format("dns.user '{}' may read the keys {}* and {}*", settings_.options.user,
                             settings_.options.record_prefix, settings_.service_prefixes.front())
               : "it can load its records";
    backend_.warn(fmt::format("DNS answers SERVFAIL until {}: {}", until, why.message));
  }
  if (!why.is_temporary()) backend_.end_loading();
  last_failure_ = why.message;
  disconnect();
}

void Feed::reload() {
  const Monotonic patience = std::chrono::milliseconds(settings_.options.max_stale_ms);
  const Monotonic until =
      loaded_ ? loop_.now() + std::max(patience, 3 * load_time_) : served_until_;
  disconnect();
  served_until_ = until;
}

// The caller may still be using the catalog, so the timer discards it.
void Feed::disconnect() {
  loaded_ = false;
  served_until_ = {};
  link_.close();
  timer_.once({});
}

void Feed::discard() {
  // Only a load that overflows is expensive enough for a long delay.
  const std::chrono::milliseconds longest = catalog_->overflows() ? kRetryDelayMax : kProbePeriod;
  retry_delay_ = std::clamp(2 * retry_delay_, kRetryDelayMin, longest);
  timer_.once(retry_delay_);
  attempt_.reset();
  catalog_.reset();
  if (catalog() == nullptr) served_.reset();
  on_checked_();
}

void Feed::on_message(const resp::Value& message) {
  const auto step = attempt_->follower.take(message);
  if (!step) return abandon(step.error());
  if (!step->event) return;
  const client::Event& event = *step->event;
  if (event.kind == client::Event::Kind::kLost) return reload();
  if (event.kind == client::Event::Kind::kSync) return commit();
  Change change = client::change_of_event(event);
  const std::optional<Settings::Place> place = settings_.place_of(event.key);
  if (place && place->is_service && change.value.size() > client::kInstanceBytesMax) {
    std::string().swap(change.value);
    change.withheld = change.kind == Change::Kind::kSet;
  }
  attempt_->revision = change.revision;
  const std::string& key = change.item.first;
  if (change.kind == Change::Kind::kReplace ||
      (change.kind == Change::Kind::kOther && catalog_->has(key))) {
    // A key that SWAPDB takes away has no other event that would remove it.
    if (event.name == "swapdb") {
      enqueue({Change::Kind::kRemove, change.revision, change.item});
    }
    // The event has the value of a string, which stands in if the key is gone before it is read.
    if (!change.value.empty()) {
      enqueue({Change::Kind::kSet, change.revision, change.item, change.value});
    }
    return fetch(key);
  }
  enqueue(std::move(change));
}

// A collection takes several times as much memory in the catalog as in a page.
client::Request Feed::limited(client::Request fetch_all, bool of_services) const {
  const size_t page_bytes = std::max(2 * kRecordValueBytesMax, settings_.options.cache_bytes / 8);
  return client::limited(std::move(fetch_all), page_bytes,
                         of_services ? client::kInstanceBytesMax : kRecordValueBytesMax);
}

void Feed::load() {
  const auto take = [this, asked = clock_.monotonic()](const resp::Value& reply) {
    const Result<client::Page> page = attempt_->follower.take_page(reply);
    if (!page) return abandon(client::Error{page.error()});
    const bool is_last = attempt_->follower.has_all_pages();
    if (!is_last) load();  // the node reads it meanwhile
    for (const client::Entry& entry : page->entries) {
      for (const Change& change : changes_of_entry(entry, 0, asked)) apply(change);
    }
    if (!is_last) return;
    load_time_ = clock_.monotonic() - attempt_->begun;
    catalog_->tree().set_serial_offset(backend_.serial_offset());
    catalog_->tree().start_journal(client::revision_of(page->id));
    call({"CLIENT", "CONSISTENCY", "EVENTUAL"});
    commit();
  };
  client::Request request = attempt_->follower.page_request(kKeysPerPage);
  const bool of_services = request[1] != client::prefix_pattern(settings_.options.record_prefix);
  call(limited(std::move(request), of_services), take);
}

void Feed::fetch(const std::string& key) {
  ++attempt_->fetches;
  const std::optional<Settings::Place> place = settings_.place_of(key);
  const client::Request request =
      limited(client::fetch_all(literal_pattern(key), 1), place && place->is_service);
  call(request, [this, key, asked = clock_.monotonic()](const resp::Value& reply) {
    const Result<client::Page> page = client::Page::parse(reply);
    if (!page) return abandon(client::Error{page.error()});
    // A missing key is removed by its own event, together with the rest of that transaction.
    for (const client::Entry& entry : page->entries) {
      enqueue({Change::Kind::kRemove, attempt_->revision, {key, std::nullopt}});
      for (Change& change : changes_of_entry(entry, attempt_->revision, asked))
        enqueue(std::move(change));
    }
    --attempt_->fetches;
    commit();
  });
}

void Feed::enqueue(Change change) {
  const auto& [key, field] = change.item;
  attempt_->pending_bytes +=
      sizeof change + key.size() + (field ? field->size() : 0) + change.value.size();
  if (attempt_->pending_bytes > settings_.options.cache_bytes) return reload();
  attempt_->pending.push_back(std::move(change));
}

void Feed::commit() {
  if (!attempt_->follower.has_all_pages() || !attempt_->follower.synced() || attempt_->fetches > 0)
    return;
  attempt_->pending_bytes = 0;
  for (const Change& change : std::exchange(attempt_->pending, {})) apply(change);
  if (!link_.is_open()) return;
  loaded_ = true;
  if (served_ != catalog_) {
    served_ = catalog_;
    backend_.end_loading();
    on_checked_();
  }
  retry_delay_ = {};
  last_failure_.clear();
  revision_ = client::revision_of(attempt_->follower.position());
  if (on_progress_) on_progress_();
}

void Feed::apply(const Change& change) {
  if (!link_.is_open()) return;
  const std::string problem = catalog_->apply(change);
  if (!problem.empty() && ++warnings_ <= kWarningsPerProbeMax) {
    warn_about(change.item.first, problem + " ('kvorum check-dns' lists all such keys)");
  }
  while (catalog_->overflows()) {
    const std::optional<std::string> group = catalog_->leave_out_largest();
    if (!group) return abandon("they need more memory; increase dns.cache_bytes");
    warn_about(*group, "needs too much memory, and gets SERVFAIL; increase dns.cache_bytes");
  }
}

void Feed::warn_about(const std::string& key, std::string_view problem) {
  std::string message = "DNS skips ";
  resp::append_quoted(message, key.substr(0, kLoggedBytesMax));
  backend_.warn(fmt::format("{}, which {}", message, problem));
}

void Feed::start_checks() {
  if (catalog() == nullptr || !link_.is_open() || attempt_->checks > 0) return;
  for (const Item& item : served_->take_checks()) {
    ++attempt_->checks;
    std::vector<std::string> command{"PTTL", item.first};
    if (item.second) command = {"HPTTL", item.first, "FIELDS", "1", *item.second};
    call(command, [this, item, asked = clock_.monotonic()](const resp::Value& reply) {
      served_->checked(item, ttl_in(reply), asked);
      if (--attempt_->checks == 0) on_checked_();
    });
  }
}

}  // namespace kvorum::dns
