#include "tests/sim/clients/resp_client.h"

#include <algorithm>
#include <utility>

#include "resp/decimal.h"
#include "tests/sim/clients/resp_clients.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

using ReplyType = resp::Value::Type;

// A request may wait for a read point, and then for its write. The slack is for slow clocks and
// stages, and for the period of a loop's housekeeping.
Time reply_time_max(const Node& node) {
  constexpr Time kSlack = 800 * kMillisecond;
  const std::chrono::microseconds timeout = node.options().stage.request_timeout;
  return 2 * static_cast<Time>(timeout.count()) + kSlack;
}

// Without faults: how late a timeout may come, and how long a blocked command may miss what is
// there for it. Both include the time in which the others give up on a node that has stopped.
constexpr Time kCalmLatenessMax = 2 * kSecond;

bool has_text(std::string_view error, std::string_view text) {
  return error.find(text) != std::string_view::npos;
}

}  // namespace

bool is_refusal_of_loop(std::string_view error, const Simulation& simulation) {
  if (error.starts_with("LOADING ")) return !simulation.first_level().is_served();
  const auto codes = {"CLUSTERDOWN ", "TRYAGAIN ", "NOSPACE ", "EXECABORT "};
  return std::ranges::any_of(codes, [&](const char* code) { return error.starts_with(code); });
}

bool is_lost_rider(std::string_view error, Node& node, uint64_t snapshots) {
  return has_text(error, "the writes around this read") && node.store().replacements() > snapshots;
}

RespClient::RespClient(Simulation& simulation, Node& node, size_t number)
    : simulation_(simulation),
      world_(simulation.world()),
      node_(node),
      incarnation_(node.incarnation()),
      number_(number),
      counter_key_(fmt::format("resp:counter:{}", number)),
      pipe_(node.loops()->connect(
          [this](std::string_view bytes, bool closed) { receive(bytes, closed); })) {
  world_.trace("client {} connects to n{} as {}", number_, node.id(), session_id());
}

bool RespClient::connected() const {
  return !closed_ && node_.running() && node_.incarnation() == incarnation_;
}

RespClient::Moment RespClient::now() const {
  return {node_.time_awake(), simulation_.resp_clients().pauses_of(node_)};
}

void RespClient::violated(const Open& open, const std::string& what) const {
  world_.violated("client {} at n{} sent {} at {} ms: {}", number_, node_.id(),
                  fmt::join(open.request.words, " "), open.sent / kMillisecond, what);
}

void RespClient::send(RespRequest request) {
  world_.trace("client {} sends {}", number_, fmt::join(request.words, " "));
  std::string bytes = fmt::format("*{}\r\n", request.words.size());
  for (const std::string& word : request.words) {
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  pipe_->write(bytes);
  const bool must_succeed = simulation_.resp_clients().must_serve(node_);
  open_.push_back(
      {std::move(request), world_.now(), now(), must_succeed, node_.store().replacements()});
}

void RespClient::half_close() {
  world_.trace("client {} ends its side", number_);
  ended_ = now();
  pipe_->end();
}

void RespClient::disconnect() {
  world_.trace("client {} disconnects", number_);
  pipe_->reset();
  give_up();
}

void RespClient::give_up() {
  closed_ = true;
  if (queued_) count_max_ += std::ranges::count(*std::exchange(queued_, {}), "INCR");
  for (const Open& open : std::exchange(open_, {})) {
    if (open.request.words[0] == "INCR") ++count_max_;
    open.request.unknown();
  }
}

void RespClient::receive(std::string_view bytes, bool closed) {
  parser_.feed(bytes);
  for (;;) {
    const auto reply = parser_.next();
    if (!reply) world_.violated("client {} got no RESP: {}", number_, reply.error().message);
    if (!*reply) break;
    take_reply(**reply);
  }
  if (!closed) return;
  world_.trace("client {} is closed", number_);
  if (!ended_) world_.violated("n{} has closed the connection of client {}", node_.id(), number_);
  // A client that waits for the end of a CLIENT PAUSE counts as blocked.
  if (!open_.empty() && !cut_short_ && !open_.front().request.blocking &&
      !simulation_.resp_clients().may_be_paused(node_)) {
    violated(open_.front(), "the connection was closed without a reply");
  }
  give_up();
}

void RespClient::take_reply(const resp::Value& reply) {
  const std::string text = resp::to_string(reply);
  world_.trace("client {} gets {}", number_, text);
  if (open_.empty()) world_.violated("client {} got {} without a request", number_, text);
  const Open open = std::move(open_.front());
  open_.pop_front();
  check_deadline(open);
  if (reply.is_error()) {
    take_error(open, reply.text);
  } else if (!take_result(open, reply)) {
    violated(open, fmt::format("the reply is {}; its counter is between {} and {}", text,
                               count_min_, count_max_));
  }
  simulation_.resp_clients().note_reply();
  last_reply_ = now();
  if (!open.request.blocking) return;
  last_unblocked_ = last_reply_;
  cut_short_ |= ended_.has_value();
}

void RespClient::take_error(const Open& open, const std::string& error) {
  const std::string& command = open.request.words[0];
  if (error.starts_with("UNBLOCKED ") && open.request.blocking && may_be_unblocked_) {
    return ended_with_nothing(open);
  }
  const bool uncertain = error.starts_with("UNCERTAIN ");
  // These follow from an earlier error, from an old member, or from a snapshot.
  const bool excused = has_text(error, "needs feature level") ||
                       has_text(error, "because of previous errors") ||
                       (command == "EXEC" && !queued_) || has_text(error, "its reply is lost") ||
                       is_lost_rider(error, node_, open.snapshots);
  if (!excused && !uncertain && !is_refusal_of_loop(error, simulation_)) {
    violated(open, "it got " + error);
  }
  if (!excused && open.must_succeed && !ended_ && simulation_.resp_clients().must_serve(node_)) {
    violated(open, "it fails without a fault: " + error);
  }
  if (command == "EXEC" && queued_) {
    if (uncertain) count_max_ += std::ranges::count(*queued_, "INCR");
    queued_.reset();
  }
  if (uncertain && command == "INCR") ++count_max_;
  uncertain ? open.request.unknown() : open.request.refused();
}

bool RespClient::take_result(const Open& open, const resp::Value& reply) {
  const RespRequest& request = open.request;
  const std::string& command = request.words[0];
  if (command == "EXEC") return take_exec(reply);
  if (queued_) {
    queued_->push_back(command);
    return reply.text == "QUEUED";
  }
  if (command == "MULTI") {
    queued_.emplace();
    return reply.text == "OK";
  }
  if (!request.answered) return take_count(command, reply);
  // The clients only WAIT for more replicas than there are.
  if (request.blocking && (command == "WAIT" ? request.answered(reply) : reply.is_null())) {
    ended_with_nothing(open);
    return true;
  }
  return request.answered(reply);
}

// A write with an unknown outcome may still be executed after a read, but not after a later write.
bool RespClient::take_count(const std::string& command, const resp::Value& reply) {
  if (command == "INCR") {
    if (reply.type != ReplyType::kInteger) return false;
    if (reply.integer <= count_min_ || reply.integer > count_max_ + 1) return false;
    count_min_ = count_max_ = reply.integer;
    return true;
  }
  if (reply.type != ReplyType::kBulk && reply.type != ReplyType::kNull) return false;
  const int64_t count = reply.is_null() ? 0 : resp::parse_integer(reply.text).value_or(-1);
  if (count < count_min_ || count > count_max_) return false;
  count_min_ = count;
  return true;
}

bool RespClient::take_exec(const resp::Value& reply) {
  if (!queued_ || reply.type != ReplyType::kArray) return false;
  const std::vector<std::string> commands = *std::exchange(queued_, {});
  if (reply.elements.size() != commands.size()) return false;
  for (size_t i = 0; i < commands.size(); ++i) {
    if (!take_count(commands[i], reply.elements[i])) return false;
  }
  return true;
}

// The reply was sent in the step that has just ended, so no write behind it can be applied yet.
void RespClient::ended_with_nothing(const Open& open) {
  const Words count = ask_node({"GET", counter_key_});
  if (!count.empty() && resp::parse_integer(count[0]) > count_max_) {
    violated(open, "a write behind it was executed while it was blocked");
  }
  if (may_be_unblocked_) return;
  const Time timeout = open.request.blocking->timeout;
  const Time waited = world_.now() - open.sent;
  // One microsecond is lost in each conversion between the clocks.
  if (timeout == 0 || waited + 2 < node_.clock().world_time(timeout)) {
    violated(open, fmt::format("it has timed out after {} ms", waited / kMillisecond));
  }
}

// For the first request that is open.
void RespClient::check_deadline(const Open& open) const {
  const std::optional<RespRequest::Blocking>& blocking = open.request.blocking;
  const auto later = [](Moment a, Moment b) { return a.awake > b.awake ? a : b; };
  Moment since = later(open.arrived, blocking ? last_reply_ : last_unblocked_);
  Time allowed = reply_time_max(node_);
  if (blocking && open.must_succeed && simulation_.resp_clients().must_serve(node_)) {
    allowed = kCalmLatenessMax;
  }
  if (blocking && blocking->timeout > 0) {
    allowed += node_.clock().world_time(blocking->timeout);
  } else if (blocking) {
    if (!ended_) return;
    since = later(since, *ended_);
  }
  allowed += (now().client_pauses - since.client_pauses) * RespClients::kPauseLastsMax;
  const Time waited = now().awake - since.awake;
  if (waited > allowed) violated(open, fmt::format("no reply within {} ms", waited / kMillisecond));
}

void RespClient::check_not_forgotten(Open& open) {
  const auto finds = [this](const Words& probe) { return !ask_node(probe).empty(); };
  if (!simulation_.resp_clients().must_serve(node_) ||
      std::ranges::none_of(open.request.blocking->probes, finds)) {
    return open.servable_since.reset();
  }
  if (!open.servable_since) open.servable_since = node_.time_awake();
  if (node_.time_awake() - *open.servable_since > kCalmLatenessMax) {
    violated(open, "it stays blocked at a key that has something for it");
  }
}

void RespClient::tick() {
  if (!connected()) return give_up();
  if (open_.empty()) {
    const Time idle = now().awake - std::max(last_reply_.awake, ended_.value_or(now()).awake);
    if (idle <= reply_time_max(node_)) return;
    world_.violated("n{} does not close client {}, which has ended its side", node_.id(), number_);
  }
  check_deadline(open_.front());
  if (open_.front().request.blocking) check_not_forgotten(open_.front());
}

void RespClient::stop() {
  tick();
  const bool blocked = !open_.empty() && open_.front().request.blocking &&
                       !open_.front().servable_since && open_.front().must_succeed &&
                       now().awake - last_reply_.awake > kCalmLatenessMax;
  if (blocked) open_.clear();
  give_up();
}

Words RespClient::ask_node(const Words& command) const {
  const auto reader = node_.store().new_reader();
  Words words = answer(simulation_.table(), reader->begin(), command);
  reader->end();
  return words;
}

void RespClient::check_final_state(const Workload::Ask& ask) const {
  const Words stored = ask({"GET", counter_key_});
  const int64_t count = stored.empty() ? 0 : resp::parse_integer(stored[0]).value_or(-1);
  if (count >= count_min_ && count <= count_max_) return;
  world_.violated("{} is {} in the end, not between {} and {}", counter_key_, count, count_min_,
                  count_max_);
}

}  // namespace kvorum::sim
