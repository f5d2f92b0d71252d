#include "client/mirror.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kvorum::client {

namespace {

constexpr std::chrono::milliseconds kMirrorRetryMin{20};
constexpr std::chrono::milliseconds kMirrorRetryMax{1000};
constexpr size_t kMirrorPendingBytesMax = size_t{128} << 20;
constexpr const char* kLevelNames[] = {"EVENTUAL", "LEASE", "LINEARIZABLE"};

Error fell_behind() {
  return {{"TRYAGAIN this node has missed changes, and reads the keys again"},
          ErrorKind::kUnavailable};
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
  Request subscription{"PSUBSCRIBE"};
  // A watch passes over keys that its user may not read, but this read fails.
  Request probe{"FETCH"};
  for (const Source& source : sources_) {
    const bool loads = source.value_bytes_max > 0;
    const std::string name =
        fmt::format("__watch__@{}:{}", loads ? kFromState : "now", prefix_pattern(source.prefix));
    if (source.required) probe.push_back(source.prefix);
    if (std::ranges::count(subscription, name) > 0) continue;
    subscription.push_back(name);
    attempt_.resets_due += loads ? 1 : 0;
  }
  set_level(Freshness::kLease);
  link_.call({&probe, 1}, [this, subscription](const resp::Value& reply) {
    if (reply.is_error()) return abandon(classify(reply.text));
    link_.subscribe(subscription, [this](const resp::Value& message) { on_message(message); });
  });
}

void Mirror::narrow(std::vector<Source> sources) {
  sources_ = std::move(sources);
  last_failure_.clear();
}

void Mirror::reload() {
  copy_.abandoned(nullptr);
  disconnect(fell_behind(), {});
}

void Mirror::abandon(const Error& why, std::chrono::milliseconds pause) {
  const bool passes = why.is_temporary() || why.kind == ErrorKind::kNodeFailed;
  if (!passes && std::exchange(last_failure_, why.message) != why.message && warn_) warn_(why);
  copy_.abandoned(&why);
  disconnect(why, pause);
}

void Mirror::disconnect(const Error& why, std::chrono::milliseconds pause) {
  loaded_ = false;
  link_.close();
  retry_delay_ = std::clamp(2 * retry_delay_, kMirrorRetryMin, kMirrorRetryMax);
  retry_timer_.once(retry_delay_ + pause);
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

void Mirror::ask(const Request& request, LocalLink::OnValue on_reply) {
  set_level(Freshness::kEventual);
  link_.call({&request, 1}, std::move(on_reply));
}

// Following

// message = ["pmessage", name, channel, text] | ["psubscribe", name, count] | error
void Mirror::on_message(const resp::Value& message) {
  if (message.is_error()) return abandon(classify(message.text));
  attempt_.is_subscribed = true;
  const std::vector<resp::Value>& parts = message.elements;
  if (parts.size() != 4) return;
  const Event event = Event::parse(parts[2].text, parts[3].text);
  if (event.kind == Event::Kind::kChange) return take_change(event);
  if (event.kind == Event::Kind::kReset && attempt_.resets_due > 0) {
    --attempt_.resets_due;
    attempt_.load_revision = std::min(attempt_.load_revision, revision_of(event.id));
    return;
  }
  if (event.kind != Event::Kind::kSync) return reload();
  // Only a watch from now gets a `sync` before all states are complete.
  if (!loaded_ && parts[1].text.starts_with("__watch__@now:")) return;
  attempt_.synced = std::max(attempt_.synced.value_or(EventId{}), event_id_in(event.id));
  attempt_.synced_changes = attempt_.pending.size();
  advance();
}

void Mirror::take_change(const Event& event) {
  using enum Change::Kind;
  if (event.name == "created") {
    attempt_.described = event.key;
    attempt_.content_id.clear();
    attempt_.created = revision_of(event.id);
    return;
  }
  Change change = change_of_event(event);
  size_t value_bytes_max = 0;
  for (const Source& source : sources_) {
    if (event.key.starts_with(source.prefix)) {
      value_bytes_max = std::max(value_bytes_max, source.value_bytes_max);
    }
  }
  change.withheld = change.value.size() > value_bytes_max || lacks_value(event);
  if (change.withheld) std::string().swap(change.value);
  // The new content follows, unless the source loads nothing.
  if (change.kind == kReplace) change.kind = lacks_value(event) ? kSet : kRemove;
  if (change.kind == kRemove && !change.item.second)
    change = {kRemove, change.revision, change.item};
  if (attempt_.content_id.empty()) attempt_.content_id = event.id;
  if (attempt_.content_id == event.id && attempt_.described == event.key) {
    change.created = attempt_.created;
  }
  if (change.kind != kSet && change.kind != kRemove && !copy_.wants_all_changes()) return;
  loaded_ ? enqueue(std::move(change)) : copy_.apply(change);
}

void Mirror::enqueue(Change change) {
  // A key that is sent again has the revision of its last change, which is old after SWAPDB.
  change.revision = attempt_.newest_revision =
      std::max({attempt_.newest_revision, change.revision, revision() + 1});
  const auto& [key, field] = change.item;
  attempt_.pending_bytes +=
      sizeof change + key.size() + (field ? field->size() : 0) + change.value.size();
  if (attempt_.pending_bytes > kMirrorPendingBytesMax) return reload();
  attempt_.pending.push_back(std::move(change));
}

// Returns whether the batch is complete.
bool Mirror::apply_some() {
  // A long value can take a hundred times as long as a short one.
  constexpr size_t kTurnBytesMax = 256 << 10;
  Batch& batch = *attempt_.batch;
  size_t bytes = 0;
  for (size_t left = copy_.changes_per_turn(); batch.applied < batch.changes.size(); --left) {
    if (left == 0 || bytes > kTurnBytesMax || !link_.is_open()) return false;
    const Change change = std::move(batch.changes[batch.applied++]);
    if (copy_.changes_per_turn() != SIZE_MAX) bytes += change.value.size();
    copy_.apply(change);
  }
  return true;
}

void Mirror::advance() {
  if (!link_.is_open()) return;
  const bool continues = attempt_.batch.has_value();
  if (!continues) {
    if (!attempt_.synced) return;
    // The later changes may be half of a transaction.
    std::vector<Change>& pending = attempt_.pending;
    const auto end =
        pending.begin() + static_cast<ptrdiff_t>(std::exchange(attempt_.synced_changes, 0));
    attempt_.batch = Batch{*attempt_.synced,
                           {std::make_move_iterator(pending.begin()), std::make_move_iterator(end)},
                           0};
    pending.erase(pending.begin(), end);
    if (pending.empty()) attempt_.pending_bytes = 0;
  }
  const bool is_complete = apply_some();
  if (!link_.is_open()) return;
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
