#include "frontend/dns/feed.h"

#include <sys/socket.h>

#include <algorithm>

#include "net/connection_set.h"
#include "resp/quoting.h"
#include "resp/reply_writer.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::milliseconds kRetryDelayMin{20};
constexpr std::chrono::milliseconds kRetryDelayMax{5000};
constexpr std::chrono::seconds kProbePeriod{1};
constexpr std::chrono::seconds kSilenceMax{30};
constexpr size_t kWarningsPerProbeMax = 20;
constexpr size_t kLoggedBytesMax = 300;
constexpr const char* kKeysPerPage = "1000";
constexpr std::string_view kEventChannel = "__watch__:";

std::string pattern_of_prefix(std::string_view prefix) {
  std::string pattern;
  for (char c : prefix) {
    if (std::string_view("*?[\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern + '*';
}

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
      patterns_{pattern_of_prefix(settings.options.record_prefix),
                pattern_of_prefix(settings.service_prefix)},
      timer_(loop, [this] { link_ ? probe() : connect(); }) {
  timer_.once(retry_delay_);
}

void Feed::connect() {
  timer_.every(kProbePeriod);
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) return;
  link_ = std::make_unique<Link>();
  link_->connection = &loop_.connections().add(net::Fd(ends[0]), *this);
  catalog_.emplace(settings_);
  backend_.accept(net::Fd(ends[1]));
  call({"HELLO", "3", "AUTH", settings_.options.user, backend_.password(), "SETNAME", "dns"});
  // A node that is behind would omit keys whose renewals it lacks, and no event would add them.
  call({"CLIENT", "CONSISTENCY", "LEASE"});
  call({"FETCH", settings_.options.record_prefix, settings_.service_prefix});
  send({"PSUBSCRIBE", "__watch__@now:" + patterns_[0], "__watch__@now:" + patterns_[1]});
  load(0, std::nullopt);
}

// A watch goes quiet when its user loses access to the keys, but a read fails.
void Feed::probe() {
  warnings_ = 0;
  if (link_->connection->closed()) return;
  if (link_->awaited.empty()) {
    call({"FETCH", settings_.options.record_prefix, settings_.service_prefix});
  } else if (loop_.now() - link_->connection->active_at() > kSilenceMax) {
    abandon("the node does not reply");
  }
}

void Feed::abandon(std::string_view why) {
  if (why != last_failure_ && !why.starts_with("LOADING")) {
    backend_.warn(fmt::format("DNS answers SERVFAIL until it can load its records: {}", why));
  }
  last_failure_ = why;
  loaded_ = false;
  link_->connection->close_now();
}

void Feed::on_closed(net::Connection&, net::CloseReason) {
  // Only a load that overflows is expensive enough for a long delay.
  const std::chrono::milliseconds longest = catalog_->overflows() ? kRetryDelayMax : kProbePeriod;
  retry_delay_ = std::clamp(2 * retry_delay_, kRetryDelayMin, longest);
  timer_.once(retry_delay_);
  loaded_ = false;
  link_.reset();
  catalog_.reset();
  on_checked_();
}

void Feed::send(const std::vector<std::string>& command) {
  if (link_->connection->closed()) return;
  resp::ReplyWriter writer(link_->connection->out(), resp::Protocol::kResp2);
  writer.array(command.size());
  for (const std::string& argument : command) writer.bulk(argument);
}

void Feed::call(const std::vector<std::string>& command, OnReply on_reply) {
  send(command);
  link_->awaited.push_back(std::move(on_reply));
}

size_t Feed::on_input(net::Connection& connection, std::string_view input) {
  link_->parser.feed(input);
  while (!connection.closed()) {
    const auto next = link_->parser.next();
    if (!next) abandon("a key has too many elements");
    if (!next || !*next) break;
    receive(**next);
  }
  return input.size();
}

void Feed::receive(const resp::Value& value) {
  if (value.type == resp::Value::Type::kPush) {
    const auto& parts = value.elements;
    if (parts[0].text == "pmessage") on_message(parts[2].text, parts[3].text);
    return;
  }
  if (link_->awaited.empty() || (value.is_error() && !value.text.starts_with("WRONGTYPE"))) {
    return abandon(value.text);
  }
  const OnReply on_reply = std::move(link_->awaited.front());
  link_->awaited.pop_front();
  if (on_reply) on_reply(value);
}

void Feed::on_message(const std::string& channel, const std::string& message) {
  link_->synced = !channel.starts_with(kEventChannel);
  if (link_->synced) return message.starts_with("lost") ? abandon("events were lost") : commit();
  Change change = change_of_event(channel.substr(kEventChannel.size()), message);
  link_->revision = change.revision;
  const std::string& key = change.item.first;
  if (change.kind == Change::Kind::kReplace ||
      (change.kind == Change::Kind::kOther && catalog_->has(key))) {
    // A key that SWAPDB takes away has no other event that would remove it.
    if (message.starts_with("swapdb ")) {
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

// The pages show different states. Replaying all events since the first one makes them agree.
void Feed::load(size_t pattern, const std::optional<std::string>& after) {
  std::vector<std::string> command{"FETCHALL", patterns_[pattern], "COUNT", kKeysPerPage};
  if (after) command.insert(command.end(), {"AFTER", *after});
  call(command, [this, pattern, asked = clock_.monotonic()](const resp::Value& reply) {
    const std::vector<resp::Value>& entries = reply.elements[1].elements;
    for (const resp::Value& entry : entries) {
      for (const Change& change : changes_of_entry(entry, 0, asked)) apply(change);
    }
    if (!entries.empty()) return load(pattern, entries.back().elements[0].text);
    if (pattern + 1 < patterns_.size()) return load(pattern + 1, std::nullopt);
    catalog_->tree().set_serial_offset(backend_.serial_offset());
    catalog_->tree().start_journal(revision_of(reply.elements[0].text));
    call({"CLIENT", "CONSISTENCY", "EVENTUAL"});
    link_->pages_read = true;
    commit();
  });
}

void Feed::fetch(const std::string& key) {
  ++link_->fetches;
  call({"FETCH", key}, [this, key, asked = clock_.monotonic()](const resp::Value& reply) {
    // A missing key is removed by its own event, together with the rest of that transaction.
    for (const resp::Value& entry : reply.elements[1].elements) {
      enqueue({Change::Kind::kRemove, link_->revision, {key, std::nullopt}});
      for (Change& change : changes_of_entry(entry, link_->revision, asked))
        enqueue(std::move(change));
    }
    --link_->fetches;
    commit();
  });
}

void Feed::enqueue(Change change) {
  const auto& [key, field] = change.item;
  link_->pending_bytes +=
      sizeof change + key.size() + (field ? field->size() : 0) + change.value.size();
  if (link_->pending_bytes > settings_.options.cache_bytes) {
    return abandon("too much changed at once; increase dns.cache_bytes");
  }
  link_->pending.push_back(std::move(change));
}

void Feed::commit() {
  if (!link_->pages_read || !link_->synced || link_->fetches > 0) return;
  link_->pending_bytes = 0;
  for (const Change& change : std::exchange(link_->pending, {})) apply(change);
  if (link_->connection->closed()) return;
  loaded_ = true;
  retry_delay_ = {};
  last_failure_.clear();
}

void Feed::apply(const Change& change) {
  if (link_->connection->closed()) return;
  if (!catalog_->apply(change) && ++warnings_ <= kWarningsPerProbeMax) {
    std::string message = "DNS skips a malformed record or instance in the key ";
    resp::append_quoted(message, change.item.first.substr(0, kLoggedBytesMax));
    backend_.warn(message);
  }
  if (catalog_->overflows()) abandon("they need more memory; increase dns.cache_bytes");
}

void Feed::start_checks() {
  if (!loaded_ || link_->checks > 0) return;
  for (const Item& item : catalog_->take_checks()) {
    ++link_->checks;
    std::vector<std::string> command{"PTTL", item.first};
    if (item.second) command = {"HPTTL", item.first, "FIELDS", "1", *item.second};
    call(command, [this, item, asked = clock_.monotonic()](const resp::Value& reply) {
      catalog_->checked(item, ttl_in(reply), asked);
      if (--link_->checks == 0) on_checked_();
    });
  }
}

}  // namespace kvorum::dns
