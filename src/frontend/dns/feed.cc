#include "frontend/dns/feed.h"

#include <algorithm>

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
  attempt_ = Attempt{client::Follower(
      {client::prefix_pattern(records), client::prefix_pattern(settings_.service_prefix)})};
  catalog_.emplace(settings_);
  const client::Request hello{"HELLO",   "3",  "AUTH", settings_.options.user, backend_.password(),
                              "SETNAME", "dns"};
  link_.call({&hello, 1}, [this](const resp::Value& reply) {
    if (reply.is_error()) abandon(client::classify(reply.text));
  });
  if (!link_.is_open()) return;
  // A node that is behind would omit keys whose renewals it lacks, and no event would add them.
  call({"CLIENT", "CONSISTENCY", "LEASE"});
  call({"FETCH", records, settings_.service_prefix});
  link_.subscribe(attempt_->follower.subscription(),
                  [this](const resp::Value& message) { on_message(message); });
  load();
}

// A watch goes quiet when its user loses access to the keys, but a read fails.
void Feed::probe() {
  warnings_ = 0;
  if (!link_.awaits_reply()) {
    call({"FETCH", settings_.options.record_prefix, settings_.service_prefix});
  } else if (loop_.now() - link_.active_at() > kSilenceMax) {
    abandon("the node does not reply");
  }
}

void Feed::on_link_lost(const client::Error& error) {
  error.kind == client::ErrorKind::kNodeFailed ? disconnect() : abandon(error);
}

void Feed::abandon(const client::Error& why) {
  if (why.message != last_failure_ && why.kind != client::ErrorKind::kLoading) {
    backend_.warn(
        fmt::format("DNS answers SERVFAIL until it can load its records: {}", why.message));
  }
  last_failure_ = why.message;
  disconnect();
}

// The caller may still be using the catalog, so the timer discards it.
void Feed::disconnect() {
  loaded_ = false;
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
  on_checked_();
}

void Feed::on_message(const resp::Value& message) {
  const auto step = attempt_->follower.take(message);
  if (!step) return abandon(step.error());
  if (!step->event) return;
  const client::Event& event = *step->event;
  if (event.kind == client::Event::Kind::kLost) return abandon("events were lost");
  if (event.kind == client::Event::Kind::kSync) return commit();
  Change change = change_of_event(event);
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

void Feed::load() {
  const auto take = [this, asked = clock_.monotonic()](const resp::Value& reply) {
    const Result<client::Page> page = attempt_->follower.take_page(reply);
    if (!page) return abandon(client::Error{page.error()});
    for (const client::Entry& entry : page->entries) {
      for (const Change& change : changes_of_entry(entry, 0, asked)) apply(change);
    }
    if (!attempt_->follower.has_all_pages()) return load();
    catalog_->tree().set_serial_offset(backend_.serial_offset());
    catalog_->tree().start_journal(revision_of(page->id));
    call({"CLIENT", "CONSISTENCY", "EVENTUAL"});
    commit();
  };
  call(attempt_->follower.page_request(kKeysPerPage), take);
}

void Feed::fetch(const std::string& key) {
  ++attempt_->fetches;
  call(client::fetch(key), [this, key, asked = clock_.monotonic()](const resp::Value& reply) {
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
  if (attempt_->pending_bytes > settings_.options.cache_bytes) {
    return abandon("too much changed at once; increase dns.cache_bytes");
  }
  attempt_->pending.push_back(std::move(change));
}

void Feed::commit() {
  if (!attempt_->follower.has_all_pages() || !attempt_->follower.synced() || attempt_->fetches > 0)
    return;
  attempt_->pending_bytes = 0;
  for (const Change& change : std::exchange(attempt_->pending, {})) apply(change);
  if (!link_.is_open()) return;
  loaded_ = true;
  retry_delay_ = {};
  last_failure_.clear();
}

void Feed::apply(const Change& change) {
  if (!link_.is_open()) return;
  if (!catalog_->apply(change) && ++warnings_ <= kWarningsPerProbeMax) {
    std::string message = "DNS skips a malformed record or instance in the key ";
    resp::append_quoted(message, change.item.first.substr(0, kLoggedBytesMax));
    backend_.warn(message);
  }
  if (catalog_->overflows()) abandon("they need more memory; increase dns.cache_bytes");
}

void Feed::start_checks() {
  if (!loaded_ || attempt_->checks > 0) return;
  for (const Item& item : catalog_->take_checks()) {
    ++attempt_->checks;
    std::vector<std::string> command{"PTTL", item.first};
    if (item.second) command = {"HPTTL", item.first, "FIELDS", "1", *item.second};
    call(command, [this, item, asked = clock_.monotonic()](const resp::Value& reply) {
      catalog_->checked(item, ttl_in(reply), asked);
      if (--attempt_->checks == 0) on_checked_();
    });
  }
}

}  // namespace kvorum::dns
