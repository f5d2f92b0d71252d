#include "frontend/http/watch_routes.h"

#include <memory>
#include <utility>

#include "base/event_id.h"
#include "base/parse_number.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr std::string_view kChangeChannel = "__watch__:";
// A node that follows its leader sends `sync` much more often.
constexpr std::chrono::seconds kStreamSilenceMax{30};
constexpr uint32_t kPollWaitMsMax = 600'000;
constexpr size_t kPollBytesMax = 1 << 20;

struct WatchMessage {
  std::string_view event;
  std::string_view id;
  std::optional<std::string_view> key{};  // missing for `sync` and `lost`
  std::optional<std::string_view> value{};
};

// push = "pmessage", pattern, channel, event " " id [" " value]
std::optional<WatchMessage> watch_message(const resp::Value& push) {
  if (push.elements.size() != 4) return std::nullopt;
  const std::string_view channel = push.elements[2].text;
  std::string_view text = push.elements[3].text;
  WatchMessage message;
  message.event = take_until(text, ' ');
  const bool has_value = text.find(' ') != std::string_view::npos;
  message.id = take_until(text, ' ');
  if (channel.starts_with(kChangeChannel)) message.key = channel.substr(kChangeChannel.size());
  if (has_value) message.value = text;
  return message;
}

bool confirms_watch(const resp::Value& push) {
  return !push.elements.empty() && push.elements[0].text == "psubscribe";
}

Command watch_command(std::string_view pattern, std::string_view after) {
  return {"PSUBSCRIBE", fmt::format("__watch__@{}:{}", after, pattern)};
}

// Refuses the request if a watch cannot start there.
bool check_start(Client& client, std::string_view after) {
  if (after == "now" || EventId::parse(after)) return true;
  client.refuse(400, "ERR malformed event id; use one such as 42-0, or now");
  return false;
}

using Quote = std::string (*)(std::string_view);

std::string json_event(const WatchMessage& message, Quote quote) {
  return fmt::format(R"({{"id":{},"event":{},"key":{},"value":{}}})", quote(message.id),
                     quote(message.event), message.key ? quote(*message.key) : "null",
                     message.value ? quote(*message.value) : "null");
}

struct EventStream {
  void start(std::string_view after) const {
    client.link().subscribe(watch_command(pattern, after), *this);
  }

  void operator()(const resp::Value& value) {
    if (self_healing) {
      client.set_timeout(kStreamSilenceMax, [&silent = client] {
        silent.refuse(503, "TRYAGAIN the watch is silent; try another node");
      });
    }
    if (const std::optional<WatchMessage> message = watch_message(value)) {
      // The new watch has begun, so a client that reads the keys again now misses nothing.
      if (std::exchange(owes_lost, false)) send({"lost", message->id});
      return send(*message);
    }
    if (confirms_watch(value)) return client.begin_events();
    if (!self_healing || !value.text.starts_with("COMPACTED "))
      return client.pass_error(value, 400);
    owes_lost = true;
    start("now");
  }

  void send(const WatchMessage& message) const {
    client.stream(fmt::format("id: {}\ndata: {}\n\n", message.id, json_event(message, quote)));
  }

  Client& client;
  std::string pattern;
  Quote quote;
  // Handles compaction and silence for the client, because a plain EventSource cannot.
  bool self_healing = false;
  bool owes_lost = false;
};

struct LongPoll {
  void take(const resp::Value& value) {
    if (confirms_watch(value)) return;
    const std::optional<WatchMessage> message = watch_message(value);
    if (!message) return client.pass_error(value, 400);
    if (message->event == "lost") {
      return client.refuse(410, "COMPACTED these changes were deleted; read the keys again");
    }
    position = message->id;
    more = message->key.has_value();
    if (more) append_item(events, json_event(*message, json_text));
    client.note_collected(events.size());
    if (more ? events.size() >= kPollBytesMax : !events.empty()) answer();
  }

  void answer() const {
    client.link().close();
    client.reply(200, "application/json",
                 fmt::format(R"({{"id":"{}","events":[{}],"more":{}}})", position, events, more));
  }

  Client& client;
  std::string position;
  std::string events{};
  bool more = false;  // no `sync` has followed the last event
};

void poll_watch(Client& client, const std::string& pattern, const Query& query) {
  const std::string& after = query.at("after");
  if (!check_start(client, after)) return;
  const auto wait_ms = parse_number<uint32_t>(parameter(query, "wait_ms").value_or("30000"));
  if (!wait_ms || *wait_ms == 0 || *wait_ms > kPollWaitMsMax) {
    return client.refuse(400, fmt::format("ERR invalid wait_ms; use 1 to {}", kPollWaitMsMax));
  }
  const auto poll = std::make_shared<LongPoll>(LongPoll{client, after});
  client.set_timeout(std::chrono::milliseconds(*wait_ms), [poll] { poll->answer(); });
  client.link().subscribe(watch_command(pattern, after),
                          [poll](const resp::Value& value) { poll->take(value); });
}

}  // namespace

void serve_watch(Client& client, const net::HttpRequest& request) {
  const std::optional<std::string> pattern = path_argument(request.path);
  if (!pattern) return client.refuse(400, "ERR missing or malformed pattern; use /watch/<glob>");
  const std::string last(request.header("last-event-id"));
  const auto start = [&client, pattern, last](const Query& query) {
    if (query.contains("after") && last.empty() && !client.accepts_events()) {
      return poll_watch(client, *pattern, query);
    }
    // A browser reconnects with its original URL, so the header takes precedence.
    const std::string after = last.empty() ? parameter(query, "after").value_or("now") : last;
    if (!check_start(client, after)) return;
    EventStream{.client = client, .pattern = *pattern, .quote = json_text, .self_healing = true}
        .start(after);
  };
  apply_query(client, request.query, {"after", "wait_ms"}, start);
}

void serve_events(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {"pattern", "after"}, [&client](const Query& query) {
    const std::string after = parameter(query, "after").value_or("now");
    if (!check_start(client, after)) return;
    EventStream{client, parameter(query, "pattern").value_or("*"), json_string}.start(after);
  });
}

}  // namespace kvorum::http
