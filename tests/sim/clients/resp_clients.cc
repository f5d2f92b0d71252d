#include "tests/sim/clients/resp_clients.h"

#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr size_t kVisits = 8;
constexpr Time kVisitMax = 5 * kSecond;
constexpr Time kThinkingMax = 200 * kMillisecond;
constexpr Time kClientLookPeriod = 50 * kMillisecond;
constexpr size_t kUnansweredMax = 12;
constexpr const char* kSharedStream = "resp:stream";
// Nobody pushes to it, so only a timeout ends the wait.
constexpr const char* kBarrenList = "resp:barren";

bool is_integer_reply(const resp::Value& reply) {
  return reply.type == resp::Value::Type::kInteger;
}
bool is_ok_reply(const resp::Value& reply) {
  return reply.type == resp::Value::Type::kSimple && reply.text == "OK";
}

std::string in_seconds(Time time) {
  return fmt::format("{}.{:03}", time / kSecond, time % kSecond / kMillisecond);
}

Words probe_of_list(const std::string& key) {
  return {"LINDEX", key, "0"};
}

// Such ids have no leading zeros.
bool is_later_entry(std::string_view id, std::string_view other) {
  const auto order = [](std::string_view text) {
    return std::tuple(text.find('-'), text.substr(0, text.find('-')), text.size(), text);
  };
  return order(id) > order(other);
}

}  // namespace

RespClients::RespClients(Simulation& simulation)
    : simulation_(simulation),
      world_(simulation.world()),
      early_lists_(world_, "resp:early:"),
      late_lists_(world_, "resp:late:"),
      visits_(kVisits) {}

void RespClients::start() {
  for (size_t place = 0; place < kVisits; ++place) schedule(place);
  tick();
}

bool RespClients::must_serve(const Node& node) const {
  return calm_ && simulation_.is_healthy_member(node);
}

void RespClients::tick() {
  for (const auto& client : clients_) client->tick();
  world_.after(kClientLookPeriod, [this] { tick(); });
}

void RespClients::schedule(size_t place) {
  world_.after(world_.random(world_.one_in(4) ? kMillisecond : kThinkingMax), [this, place] {
    if (finished_) return;
    act(visits_[place]);
    schedule(place);
  });
}

RespClient* RespClients::connect() {
  Node* node = simulation_.any_running_node();
  if (node == nullptr || !node->serves_clients() || node->loops() == nullptr) return nullptr;
  clients_.push_back(std::make_unique<RespClient>(simulation_, *node, clients_.size()));
  RespClient& client = *clients_.back();
  constexpr std::array kLevels = {"LINEARIZABLE", "LEASE", "EVENTUAL"};
  client.send({.words = {"CLIENT", "CONSISTENCY", kLevels[world_.random(kLevels.size())]},
               .answered = is_ok_reply});
  return &client;
}

void RespClients::act(Visit& visit) {
  if (visit.client == nullptr || !visit.client->may_send()) {
    visit = {connect(), simulation_.faulty() ? &early_lists_ : &late_lists_,
             world_.now() + world_.random(kVisitMax)};
    if (visit.client == nullptr) return;
  }
  RespClient& client = *visit.client;
  if (world_.now() >= visit.until) {
    if (world_.chance(50)) send_pipeline(visit);
    const bool abrupt = visit.lists == &early_lists_ && world_.chance(50);
    if (!abrupt) return client.half_close();
    // Often the pipeline is under way by then.
    world_.after(world_.random(3 * kMillisecond), [&client] {
      if (client.connected()) client.disconnect();
    });
    visit.client = nullptr;
  } else if (client.unanswered() == 0 && world_.one_in(60)) {
    send_pause(client);
  } else if (client.unanswered() == 0 && world_.one_in(25)) {
    send_unblock(client);
  } else if (client.unanswered() < (world_.one_in(4) ? kUnansweredMax : 1)) {
    send_pipeline(visit);
  }
}

void RespClients::send_pipeline(const Visit& visit) {
  RespClient& client = *visit.client;
  const bool only_counts = world_.one_in(4);
  for (uint64_t left = 1 + world_.random(only_counts ? 8 : 4); left > 0; --left) {
    const uint64_t choice = only_counts ? 0 : world_.random(100);
    if (choice < 45) {
      send_counting(client);
    } else if (choice < 65) {
      client.send(push(*visit.lists, world_.random(SharedLists::kLists)));
    } else if (choice < 70) {
      client.send(stream_add());
    } else {
      client.send(draw_blocking(*visit.lists));
      if (world_.chance(50)) client.send({{"INCR", client.counter_key()}});
    }
  }
}

void RespClients::send_counting(RespClient& client) {
  const auto count = [&] {
    client.send({{world_.chance(50) ? "INCR" : "GET", client.counter_key()}});
  };
  if (!world_.one_in(5)) return count();
  client.send({{"MULTI"}});
  for (uint64_t left = 1 + world_.random(3); left > 0; --left) count();
  client.send({{"EXEC"}});
}

void RespClients::send_pause(RespClient& client) {
  Pauses& pauses = pauses_[&client.node()];
  ++pauses.sent;
  const auto end = [&pauses, &node = client.node()] {
    ++pauses.ended;
    pauses.felt_until = node.time_awake() + kPauseLastsMax;
  };
  client.send({.words = {"CLIENT", "PAUSE", std::to_string(1 + world_.random(50)),
                         world_.chance(50) ? "WRITE" : "ALL"},
               .answered =
                   [end](const resp::Value& reply) {
                     end();
                     return is_ok_reply(reply);
                   },
               .refused = end,
               .unknown = end});
}

bool RespClients::may_be_paused(const Node& node) {
  const Pauses& pauses = pauses_[&node];
  return pauses.ended < pauses.sent || node.time_awake() < pauses.felt_until;
}

// The other client may be on any loop of any node.
void RespClients::send_unblock(RespClient& client) {
  RespClient* other = visits_[world_.random(kVisits)].client;
  if (other == nullptr || other->unanswered() == 0) return;
  other->expect_unblock();
  client.send({.words = {"CLIENT", "UNBLOCK", std::to_string(other->session_id()),
                         world_.chance(50) ? "TIMEOUT" : "ERROR"},
               .answered = is_integer_reply});
}

RespRequest RespClients::draw_blocking(SharedLists& lists) {
  const Time timeout = (1 + world_.random(world_.one_in(4) ? 1000 : 100)) * kMillisecond;
  const Time optional_timeout = world_.one_in(3) ? 0 : timeout;
  const uint64_t choice = world_.random(100);
  if (choice < 50) return draw_pop(lists, optional_timeout);
  if (choice < 70) return draw_move(lists, optional_timeout);
  if (choice < 84) return stream_read(optional_timeout);
  if (choice < 92) {
    return {{"BLPOP", kBarrenList, in_seconds(timeout)},
            RespRequest::Blocking{timeout},
            [](const resp::Value&) { return false; }};
  }
  return {{"WAIT", "99", std::to_string(timeout / kMillisecond)},
          RespRequest::Blocking{timeout},
          is_integer_reply};
}

RespRequest RespClients::draw_pop(SharedLists& lists, Time timeout) {
  Words keys;
  const size_t first = world_.random(SharedLists::kLists);
  for (size_t i = 0, count = 1 + world_.random(2); i < count; ++i) {
    keys.push_back(lists.key((first + i) % SharedLists::kLists));
  }
  RespRequest request{{"BLPOP"}, RespRequest::Blocking{timeout}};
  for (const std::string& key : keys) {
    request.words.push_back(key);
    request.blocking->probes.push_back(probe_of_list(key));
  }
  request.words.push_back(in_seconds(timeout));
  request.answered = [&lists, keys](const resp::Value& reply) {
    const std::vector<resp::Value>& pair = reply.elements;
    if (pair.size() != 2 || std::ranges::count(keys, pair[0].text) == 0) return false;
    lists.popped(pair[0].text, pair[1].text);
    return true;
  };
  request.unknown = [&lists] { lists.pop_unknown(); };
  return request;
}

RespRequest RespClients::draw_move(SharedLists& lists, Time timeout) {
  const size_t from = world_.random(SharedLists::kLists - 1);
  const size_t to = from + 1 + world_.random(SharedLists::kLists - 1 - from);
  const std::string source = lists.key(from);
  return {{"BLMOVE", source, lists.key(to), "LEFT", "RIGHT", in_seconds(timeout)},
          RespRequest::Blocking{timeout, {probe_of_list(source)}},
          [&lists, source](const resp::Value& reply) {
            if (reply.type != resp::Value::Type::kBulk) return false;
            lists.moved(source, reply.text);
            return true;
          }};
}

RespRequest RespClients::stream_read(Time timeout) {
  const std::string after = newest_entry_;
  return {{"XREAD", "COUNT", "1", "BLOCK", std::to_string(timeout / kMillisecond), "STREAMS",
           kSharedStream, after},
          RespRequest::Blocking{timeout, {{"XRANGE", kSharedStream, "(" + after, "+"}}},
          [after](const resp::Value& reply) {
            // [[key, [[id, fields]]]]
            const resp::Value* value = &reply;
            for (const size_t index : {0U, 1U, 0U, 0U}) {
              if (index >= value->elements.size()) return false;
              value = &value->elements[index];
            }
            return is_later_entry(value->text, after);
          }};
}

RespRequest RespClients::push(SharedLists& lists, size_t list) {
  RespRequest request{{"RPUSH", lists.key(list), lists.new_element()}};
  if (world_.one_in(5)) request.words.push_back(lists.new_element());
  const auto settle = [&lists, words = request.words](Fate fate) {
    for (size_t i = 2; i < words.size(); ++i) lists.pushed(words[i], fate);
  };
  request.answered = [settle](const resp::Value& reply) {
    settle(Fate::kAcknowledged);
    return is_integer_reply(reply);
  };
  request.refused = [settle] { settle(Fate::kRefused); };
  return request;
}

RespRequest RespClients::stream_add() {
  return {.words = {"XADD", kSharedStream, "MAXLEN", "4", "*", "field", "value"},
          .answered = [this](const resp::Value& reply) {
            if (reply.type != resp::Value::Type::kBulk) return false;
            if (is_later_entry(reply.text, newest_entry_)) newest_entry_ = reply.text;
            return true;
          }};
}

void RespClients::finish() {
  finished_ = true;
  RespClient* client = connect();
  if (client == nullptr) return;
  for (size_t list = 0; list < SharedLists::kLists; ++list) {
    client->send(push(early_lists_, list));
    client->send(push(late_lists_, list));
  }
  client->send(stream_add());
}

void RespClients::check_final_state(Node& node) {
  for (const auto& client : clients_) client->stop();
  const auto reader = node.store().new_long_reader();
  storage::View& view = reader->begin();
  const auto ask = [&](const Words& command) { return answer(simulation_.table(), view, command); };
  for (const auto& client : clients_) client->check_final_state(ask);
  early_lists_.check_final_state(ask);
  late_lists_.check_final_state(ask);
  reader->end();
}

}  // namespace kvorum::sim
