#include "tests/sim/cache/connection.h"

#include <algorithm>
#include <utility>

#include "tests/sim/clients/resp_clients.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr Time kCacheVisitMax = 2 * kSecond;

}  // namespace

CacheConnection::CacheConnection(Simulation& simulation, std::string name, uint32_t database)
    : simulation_(simulation),
      world_(simulation.world()),
      name_(std::move(name)),
      database_(database) {}

bool CacheConnection::is_connected() const {
  return pipe_ != nullptr && node_->running() && node_->incarnation() == incarnation_;
}

bool CacheConnection::must_be_served() const {
  return is_connected() && simulation_.resp_clients().must_serve(*node_);
}

bool CacheConnection::tick(bool stays) {
  const bool leaves = !stays && world_.now() >= leaves_at_ && (is_idle() || simulation_.faulty());
  if (is_connected() && !leaves && (is_selected_ || !is_idle())) return is_selected_;
  close();
  connect();
  return false;
}

void CacheConnection::connect() {
  Node* node = simulation_.any_running_node();
  if (node == nullptr || !node->serves_clients() || node->loops() == nullptr) return;
  world_.trace("{} connects to n{}", name_, node->id());
  node_ = node;
  incarnation_ = node->incarnation();
  leaves_at_ = world_.now() + world_.random(kCacheVisitMax);
  parser_ = std::make_unique<resp::ReplyParser>();
  pipe_ = node->loops()->connect(
      [this](std::string_view bytes, bool closed) { receive(bytes, closed); });
  send({"CLIENT", "CONSISTENCY", world_.chance(50) ? "LINEARIZABLE" : "LEASE"},
       [this](const resp::Value& level) {
         if (level.is_error()) return;
         send({"SELECT", std::to_string(database_)},
              [this](const resp::Value& reply) { is_selected_ = !reply.is_error(); });
       });
}

void CacheConnection::close() {
  if (is_connected()) pipe_->reset();
  pipe_.reset();
  is_selected_ = false;
  const resp::Value unknown{resp::Value::Type::kError, "UNCERTAIN the connection has ended"};
  for (const Open& open : std::exchange(open_, {})) open.answered(unknown);
}

void CacheConnection::send(const Words& words, Receiver answered) {
  world_.trace("{} sends {:.120}", name_, fmt::format("{}", fmt::join(words, " ")));
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  pipe_->write(bytes);
  open_.push_back({words, std::move(answered), must_be_served(), node_->store().replacements()});
}

void CacheConnection::receive(std::string_view bytes, bool closed) {
  for (parser_->feed(bytes);;) {
    const auto next = parser_->next();
    if (!next) world_.violated("{} got no RESP: {}", name_, next.error().message);
    if (!*next) break;
    const resp::Value& reply = **next;
    world_.trace("{} gets {:.120}", name_, resp::to_string(reply));
    if (on_message_ && !reply.elements.empty() && reply.elements[0].text == "pmessage") {
      on_message_(reply);
      continue;
    }
    if (open_.empty()) world_.violated("{} got a reply without a request", name_);
    const Open open = std::move(open_.front());
    open_.pop_front();
    if (reply.is_error()) check_error(open, reply.text);
    open.answered(reply);
  }
  if (!closed) return;
  // A node closes the connection after a SELECT that has waited in vain for a read point.
  if (is_selected_ || !is_idle()) {
    world_.violated("n{} has closed the connection of {}", node_->id(), name_);
  }
  pipe_.reset();
}

void CacheConnection::check_error(const Open& open, const std::string& error) const {
  const auto has_any = [&error](std::initializer_list<const char*> texts) {
    return std::ranges::any_of(
        texts, [&error](const char* text) { return error.find(text) != std::string::npos; });
  };
  // The senders judge the first two.
  if (has_any({"OOM ", "COMPACTED ", " feature level ", "its reply is lost",
               "because of previous errors"}) ||
      is_lost_rider(error, *node_, open.snapshots)) {
    return;
  }
  const bool is_of_fault = has_any({"UNCERTAIN "}) || is_refusal_of_loop(error, simulation_);
  if (is_of_fault && !(open.must_succeed && must_be_served())) return;
  world_.violated("{} at n{} sent {} and got {}", name_, node_->id(), open.words[0], error);
}

void CacheConnection::check_all_answered() const {
  if (is_idle() || !must_be_served()) return;
  world_.violated("{} at n{} has no reply to {}", name_, node_->id(), open_.front().words[0]);
}

}  // namespace kvorum::sim
