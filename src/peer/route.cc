#include "peer/route.h"

#include <utility>
#include <variant>

namespace kvorum::peer {

namespace {

// It would delay the heartbeats on the quick connection.
bool is_long_request(const Message& message) {
  constexpr size_t kQuickBytesMax = 64 << 10;
  const auto* request = std::get_if<Request>(&message);
  return request != nullptr && !request->words.empty() &&
         request->words.back().size() > kQuickBytesMax;
}

}  // namespace

// Entries and forwarded batches are useless before those preceding them, and published messages
// must arrive in order. Heartbeats reveal lost entries, so they must stay behind the entries they
// refer to. All other messages can be handled in any order.
bool keeps_order(const Message& message) {
  const auto* envelope = std::get_if<raft::Envelope>(&message);
  if (envelope != nullptr) {
    return std::holds_alternative<raft::AppendRequest>(envelope->message);
  }
  if (const auto* of_loops = std::get_if<LoopMessage>(&message)) return of_loops->bulk;
  return std::holds_alternative<ForwardedBatch>(message);
}

std::optional<raft::Envelope> urgent_part(const Message& message) {
  const auto* envelope = std::get_if<raft::Envelope>(&message);
  if (envelope == nullptr) return std::nullopt;
  const auto* append = std::get_if<raft::AppendRequest>(&envelope->message);
  if (append == nullptr || !append->entries.empty()) return std::nullopt;
  // All logs agree on index 0.
  return raft::Envelope{
      envelope->from, envelope->to, envelope->term,
      raft::AppendRequest{
          .previous = {}, .commit = append->commit, .entries = {}, .round = append->round}};
}

bool asks_nothing(const Message& heartbeat) {
  const auto& append = std::get<raft::AppendRequest>(std::get<raft::Envelope>(heartbeat).message);
  return append.previous == raft::EntryId{};
}

// The urgent part is sent once per round. Further heartbeats of a round only announce a commit
// index, which must follow the entries that it commits.
Route Router::route(const Message& message) {
  using Connection = Route::Connection;
  Route route;
  if (keeps_order(message) || is_long_request(message)) route.message = Connection::kBulk;
  std::optional<raft::Envelope> urgent = urgent_part(message);
  if (!urgent) return route;
  const uint64_t round = std::get<raft::AppendRequest>(urgent->message).round;
  if (urgent->term == term_ && round == round_) return route;
  term_ = urgent->term;
  round_ = round;
  route.urgent = std::move(urgent);
  if (asks_nothing(message)) route.message = Connection::kNone;
  return route;
}

}  // namespace kvorum::peer
