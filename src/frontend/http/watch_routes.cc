#include "frontend/http/watch_routes.h"

#include <memory>
#include <utility>

#include "base/event_id.h"
#include "base/parse_number.h"
#include "client/follower.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

// A node that follows its leader sends `sync` much more often.
constexpr std::chrono::seconds kStreamSilenceMax{30};
constexpr uint32_t kPollWaitMsMax = 600'000;
// A node needs a moment to find out that the cluster has not reached an id. Without this minimum,
// a series of short polls would never be told.
constexpr std::chrono::milliseconds kPollStartWaitMin{1000};
constexpr size_t kPollBytesMax = 1 << 20;

// Refuses the request if a watch cannot start there.
bool check_start(Client& client, std::string_view after) {
  if (after == "now" || after == client::kFromState || EventId::parse(after)) return true;
  client.refuse(400, "ERR malformed event id; use one such as 42-0, or now");
  return false;
}

// `last` is the header Last-Event-ID. A browser reconnects with its original URL, so the header
// takes precedence, except over the state, which must come again.
std::string start_of(const Query& query, const std::string& last) {
  const std::string after = parameter(query, "after").value_or("now");
  return last.empty() || after == client::kFromState ? after : last;
}

using Quote = std::string (*)(std::string_view);

std::string json_event(const client::Event& event, Quote quote) {
  const bool has_key = event.kind == client::Event::Kind::kChange;
  return fmt::format(R"({{"id":{},"event":{},"key":{},"value":{}}})", quote(event.id),
                     quote(event.name), has_key ? quote(event.key) : "null",
                     event.value ? quote(*event.value) : "null");
}

struct EventStream {
  void start() const { client.link().subscribe(follower.subscription(), *this); }

  void operator()(const resp::Value& value) {
    if (self_healing) {
      client.set_timeout(kStreamSilenceMax, [&silent = client] {
        silent.refuse(503, "TRYAGAIN the watch is silent; try another node");
      });
    }
    const auto step = follower.take(value);
    if (!step) {
      const bool heals = self_healing && step.error().kind == client::ErrorKind::kCompacted;
      if (!heals) return client.pass_error(step.error());
      follower.start_over();
      return start();
    }
    if (!step->event) return client.begin_events();
    // The new watch has begun, so a client that reads the keys again now misses nothing.
    if (step->after_gap) send(client::Event::lost(step->event->id));
    send(*step->event);
  }

  void send(const client::Event& event) const {
    client.stream(fmt::format("id: {}\ndata: {}\n\n", event.id, json_event(event, quote)));
  }

  Client& client;
  client::Follower follower;
  Quote quote;
  // Handles compaction and silence for the client, because a plain EventSource cannot.
  bool self_healing = false;
};

struct LongPoll {
  void take(const resp::Value& value) {
    const auto step = follower.take(value);
    if (!step) return client.pass_error(step.error());
    if (!step->event) return;
    if (step->event->kind == client::Event::Kind::kLost) {
      return client.refuse(410,
                           "COMPACTED these changes were deleted, or the id is of another cluster; "
                           "read the keys again");
    }
    started = true;
    if (!follower.synced()) append_item(events, json_event(*step->event, json_text));
    client.note_collected(events.size());
    if (follower.synced() ? overdue || !events.empty() : events.size() >= kPollBytesMax) answer();
  }

  void answer() const {
    client.link().close();
    client.reply(200, "application/json",
                 fmt::format(R"({{"id":"{}","events":[{}],"more":{}}})", follower.position(),
                             events, !follower.synced()));
  }

  Client& client;
  client::Follower follower;
  std::string events{};
  bool started = false;  // the node has reached the id
  bool overdue = false;
};

void poll_watch(Client& client, const std::string& pattern, const Query& query) {
  const std::string& after = query.at("after");
  if (!check_start(client, after)) return;
  const auto wait_ms = parse_number<uint32_t>(parameter(query, "wait_ms").value_or("30000"));
  if (!wait_ms || *wait_ms == 0 || *wait_ms > kPollWaitMsMax) {
    return client.refuse(400, fmt::format("ERR invalid wait_ms; use 1 to {}", kPollWaitMsMax));
  }
  const auto poll =
      std::make_shared<LongPoll>(LongPoll{client, client::Follower({pattern}, after)});
  const std::chrono::milliseconds wait(*wait_ms);
  client.set_timeout(wait, [poll, wait] {
    if (poll->started || wait >= kPollStartWaitMin) return poll->answer();
    poll->overdue = true;
    poll->client.set_timeout(kPollStartWaitMin - wait, [poll] { poll->answer(); });
  });
  client.link().subscribe(poll->follower.subscription(),
                          [poll](const resp::Value& value) { poll->take(value); });
}

void start_watch(Client& client, const std::string& pattern, const Query& query,
                 const std::string& last) {
  const std::string after = start_of(query, last);
  const bool polls = query.contains("after") && last.empty() && !client.accepts_events();
  if (polls && after != client::kFromState) return poll_watch(client, pattern, query);
  if (!check_start(client, after)) return;
  EventStream{.client = client,
              .follower = client::Follower({pattern}, after),
              .quote = json_text,
              .self_healing = true}
      .start();
}

}  // namespace

void serve_watch(Client& client, const net::HttpRequest& request) {
  const std::optional<std::string> pattern = path_argument(request.path);
  if (!pattern) return client.refuse(400, "ERR missing or malformed pattern; use /watch/<glob>");
  const std::string last(request.header("last-event-id"));
  const auto start = [&client, pattern, last](const Query& query) {
    start_watch(client, *pattern, query, last);
  };
  apply_query(client, request.query, {"after", "wait_ms"}, start);
}

void serve_selected_watch(Client& client, const net::HttpRequest& request) {
  const std::string last(request.header("last-event-id"));
  const auto start = [&client, last](const Query& query) {
    const std::optional<std::string> selection = selection_of(client, query);
    if (selection) start_watch(client, *selection, query, last);
  };
  apply_query(client, request.query, {"prefix", "from", "to", "after", "wait_ms"}, start);
}

void serve_events(Client& client, const net::HttpRequest& request) {
  const std::string last(request.header("last-event-id"));
  apply_query(client, request.query, {"pattern", "after"}, [&client, last](const Query& query) {
    const std::string after = start_of(query, last);
    if (!check_start(client, after)) return;
    const std::string pattern = parameter(query, "pattern").value_or("*");
    EventStream{client, client::Follower({pattern}, after), json_string, client.accepts_events()}
        .start();
  });
}

}  // namespace kvorum::http
