#include "client/mirror.h"

#include <algorithm>
#include <utility>

namespace kvorum::client {

namespace {

constexpr std::chrono::milliseconds kMirrorRetryMin{20};
constexpr std::chrono::milliseconds kMirrorRetryMax{1000};
constexpr size_t kMirrorPageKeys = 1000;
// A hash must fit into one page.
constexpr size_t kMirrorPageBytesMax = size_t{256} << 20;
constexpr size_t kMirrorPendingBytesMax = size_t{128} << 20;
constexpr const char* kLevelNames[] = {"EVENTUAL", "LEASE", "LINEARIZABLE"};

Error fell_behind() {
  return {{"TRYAGAIN this node has missed changes, and reads the keys again"},
          ErrorKind::kUnavailable};
}

Request mirror_page(const std::string& pattern, const std::optional<std::string>& after_key,
                    size_t value_bytes_max) {
  Request request =
      limited(fetch_all(pattern, kMirrorPageKeys, after_key), kMirrorPageBytesMax, value_bytes_max);
  request.emplace_back("WITHCREATED");
  return request;
}

std::vector<Change> content_of(const Entry& entry, uint64_t revision) {
  std::vector<Change> changes = changes_of_entry(entry, revision, Monotonic(0));
  std::erase_if(changes, [](const Change& change) { return change.kind != Change::Kind::kSet; });
  for (Change& change : changes) change.created = revision_of(entry.created);
  return changes;
}

EventId event_id_in(std::string_view text) {
  return EventId::parse(text).value_or(EventId{});
}

}  // namespace

Mirror::Mirror(net::EventLoop& loop, LocalAccess access, std::vector<Source> sources, Copy& copy,
               Warn warn)
    : access_(std::move(access)),
      sources_(std::move(sources)),
      copy_(copy),
      warn_(std::move(warn)),
      link_(loop, *this),
      retry_timer_(loop, [this] { connect(); }),
      sync_timer_(loop, [this] { advance(); }) {
  retry_timer_.once(retry_delay_);
}

Error Mirror::error_for_callers(const Error& why) {
  if (why.is_temporary()) return why;
  return {{"TRYAGAIN this node cannot read the keys now; try another, or see its log"},
          ErrorKind::kUnavailable};
}

// Loading

void Mirror::connect() {
  attempt_ = Attempt();
  copy_.clear();
  const Request hello = access_.hello();
  link_.call({&hello, 1}, [this](const resp::Value& reply) {
    reply.is_error() ? abandon(classify(reply.text)) : begin();
  });
}

void Mirror::begin() {
  std::vector<std::string> patterns;
  // A watch passes over keys that its user may not read, but this read fails.
  Request probe{"FETCH"};
  for (const Source& source : sources_) {
    patterns.push_back(prefix_pattern(source.prefix));
    if (source.required) probe.push_back(source.prefix);
  }
  attempt_.follower = Follower(std::move(patterns));
  // A node that is behind would omit keys whose renewals it lacks, and no event would add them.
  set_level(Freshness::kLease);
  read(probe, [this](const Page&) {
    link_.subscribe(attempt_.follower.subscription(),
                    [this](const resp::Value& message) { on_message(message); });
    load(0, std::nullopt);
  });
}

void Mirror::abandon(const Error& why) {
  const bool passes = why.is_temporary() || why.kind == ErrorKind::kNodeFailed;
  if (!passes && std::exchange(last_failure_, why.message) != why.message) warn_(why);
  loaded_ = false;
  link_.close();
  retry_delay_ = std::clamp(2 * retry_delay_, kMirrorRetryMin, kMirrorRetryMax);
  retry_timer_.once(retry_delay_);
  round_needs_.reset();
  const Error error = error_for_callers(why);
  for (const auto& each : std::exchange(reaching_, {})) each.second(tl::unexpected(error));
  for (auto* waiting : {&round_, &next_round_}) {
    for (const CaughtUp& done : std::exchange(*waiting, {})) done(tl::unexpected(error));
  }
}

void Mirror::set_level(Freshness level) {
  if (std::exchange(attempt_.level, level) == level) return;
  const Request request{"CLIENT", "CONSISTENCY", kLevelNames[static_cast<size_t>(level)]};
  link_.call({&request, 1}, [this](const resp::Value& reply) {
    if (reply.is_error()) abandon(classify(reply.text));
  });
}

void Mirror::read(const Request& request, OnPage on_page) {
  ++attempt_.reads;
  link_.call({&request, 1}, [this, then = std::move(on_page)](const resp::Value& reply) {
    if (reply.is_error()) return abandon(classify(reply.text));
    const Result<Page> page = Page::parse(reply);
    if (!page) return abandon(Error{page.error()});
    attempt_.newest_read = std::max(attempt_.newest_read, event_id_in(page->id));
    then(*page);
    --attempt_.reads;
    advance();
  });
}

void Mirror::load(size_t source, const std::optional<std::string>& after_key) {
  while (source < sources_.size() && sources_[source].value_bytes_max == 0) ++source;
  if (source == sources_.size()) return;
  const Source& from = sources_[source];
  const Request request = mirror_page(prefix_pattern(from.prefix), after_key, from.value_bytes_max);
  read(request, [this, source](const Page& page) {
    if (page.entries.empty()) return load(source + 1, std::nullopt);
    load(source, page.entries.back().key);
    for (const Entry& entry : page.entries) {
      for (const Change& change : content_of(entry, revision_of(entry.id))) copy_.apply(change);
    }
  });
}

// Following

void Mirror::on_message(const resp::Value& message) {
  const Expected<Follower::Step> step = attempt_.follower.take(message);
  if (!step) return abandon(step.error());
  if (!step->event) return;
  const Event& event = *step->event;
  if (event.kind == Event::Kind::kLost) return abandon(fell_behind());
  if (event.kind == Event::Kind::kChange) return enqueue(change_of_event(event));
  attempt_.synced = std::max(attempt_.synced.value_or(EventId{}), event_id_in(event.id));
  advance();
}

void Mirror::enqueue(Change change) {
  using enum Change::Kind;
  const auto& [key, field] = change.item;
  size_t value_bytes_max = 0;
  for (const Source& source : sources_) {
    if (key.starts_with(source.prefix)) {
      value_bytes_max = std::max(value_bytes_max, source.value_bytes_max);
    }
  }
  if (change.kind != kSet && change.kind != kRemove && change.kind != kReplace) return;
  if (change.value.size() > value_bytes_max) {
    std::string().swap(change.value);
    change.withheld = true;
  }
  attempt_.pending_bytes +=
      sizeof change + key.size() + (field ? field->size() : 0) + change.value.size();
  if (attempt_.pending_bytes > kMirrorPendingBytesMax) return abandon(fell_behind());
  if (change.kind == kReplace && value_bytes_max > 0) {
    read(mirror_page(literal_pattern(key), std::nullopt, value_bytes_max),
         [this, name = change.item.first, revision = change.revision](const Page& page) {
           auto& content = attempt_.replacements[name];
           content.clear();
           if (!page.entries.empty()) content = content_of(page.entries.front(), revision);
         });
  }
  attempt_.pending.push_back(std::move(change));
}

// Returns whether the batch is complete. A replacement may be newer than its event. The later
// events then repeat what it already has.
bool Mirror::apply_some() {
  Batch& batch = *attempt_.batch;
  for (size_t left = copy_.changes_per_turn(); batch.applied < batch.changes.size(); --left) {
    if (left == 0) return false;
    Change change = std::move(batch.changes[batch.applied++]);
    const bool replaces = change.kind == Change::Kind::kReplace;
    if (replaces) change.kind = Change::Kind::kRemove;
    copy_.apply(change);
    if (!replaces) continue;
    for (const Change& part : batch.replacements[change.item.first]) copy_.apply(part);
  }
  return true;
}

void Mirror::advance() {
  if (!link_.is_open()) return;
  const bool continues = attempt_.batch.has_value();
  if (!continues) {
    if (attempt_.reads > 0 || !attempt_.synced) return;
    if (!attempt_.follower.synced() || *attempt_.synced < attempt_.newest_read) {
      return ask_for_sync();
    }
    attempt_.batch = Batch{*attempt_.synced, std::exchange(attempt_.pending, {}),
                           std::exchange(attempt_.replacements, {}), 0};
    attempt_.pending_bytes = 0;
  }
  const bool is_complete = apply_some();
  if (continues || !is_complete) {
    link_.set_paused(!is_complete);
    sync_timer_.once({});  // for the rest, or for messages that came before the pause
  }
  if (!is_complete) return;
  const Batch batch = *std::exchange(attempt_.batch, std::nullopt);
  committed_ = batch.end;
  if (!loaded_ || !batch.changes.empty()) {
    retry_delay_ = {};
    last_failure_.clear();
    copy_.commit(!std::exchange(loaded_, true));
  }
  answer_waiting();
}

void Mirror::answer_waiting() {
  while (!reaching_.empty() && reaching_.begin()->first <= revision()) {
    reaching_.extract(reaching_.begin()).mapped()({});
  }
  if (!reaching_.empty()) ask_for_sync();
  if (round_needs_) {
    if (committed_ < *round_needs_) return ask_for_sync();
    round_needs_.reset();
    for (const CaughtUp& done : std::exchange(round_, {})) done({});
  }
  start_round();
}

// Changes of other keys bring no `sync` by themselves.
void Mirror::ask_for_sync() {
  if (std::exchange(attempt_.awaits_pong, true)) return;
  const Request ping{"PING"};
  link_.call({&ping, 1}, [this](const resp::Value& reply) {
    if (reply.is_error()) return abandon(classify(reply.text));
    attempt_.awaits_pong = false;
    sync_timer_.once(std::chrono::milliseconds(1));
  });
}

// Catching up

void Mirror::catch_up(Freshness level, CaughtUp done) {
  if (loaded_ && level == Freshness::kEventual) return reach(0, std::move(done));
  next_round_.push_back(std::move(done));
  next_level_ = std::max(next_level_, level);
  start_round();
}

void Mirror::reach(uint64_t revision, CaughtUp done) {
  if (is_ready() && revision <= committed_.revision) return done({});
  reaching_.emplace(revision, std::move(done));
  if (is_ready()) ask_for_sync();
}

void Mirror::start_round() {
  if (!loaded_ || !round_.empty() || next_round_.empty()) return;
  round_.swap(next_round_);
  set_level(std::max(Freshness::kLease, std::exchange(next_level_, Freshness::kEventual)));
  const Request request = fetch(sources_.front().prefix);
  link_.call({&request, 1}, [this](const resp::Value& reply) {
    if (!reply.elements.empty()) {
      round_needs_ = event_id_in(reply.elements[0].text);
      return advance();
    }
    const Error error = classify(reply.text);
    if (!error.is_temporary()) return abandon(error);
    for (const CaughtUp& done : std::exchange(round_, {})) done(tl::unexpected(error));
    start_round();
  });
}

}  // namespace kvorum::client
