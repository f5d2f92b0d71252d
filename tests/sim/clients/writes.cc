#include "tests/sim/clients/writes.h"

#include <algorithm>
#include <charconv>

#include "command/batch.h"
#include "state/collection/hash.h"
#include "tests/sim/clients/consumers.h"
#include "tests/sim/clients/members.h"
#include "tests/sim/clients/queues.h"
#include "tests/sim/clients/random_writes.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr size_t kStringCounters = 4;
constexpr size_t kRegisters = 3;
constexpr size_t kLocks = 2;
constexpr size_t kExpiringKeys = 6;
constexpr std::string_view kUncertain = "UNCERTAIN ";

std::string list_key(uint64_t list) {
  return fmt::format("list:{}", list);
}
std::string list_element(uint64_t token) {
  return fmt::format("{};", token);
}

std::string counter_name(size_t counter) {
  return fmt::format("counter:{}", counter);
}

// Errors that mean that a write was not and will not be executed.
bool is_refusal(std::string_view error) {
  const auto codes = {"CLUSTERDOWN ", "TRYAGAIN ", "NOSPACE "};
  return std::ranges::any_of(codes, [&](const char* code) { return error.starts_with(code); });
}

}  // namespace

uint64_t counter_in(storage::View& view, size_t counter) {
  if (counter < kStringCounters) return number_at(view, counter_name(counter));
  command::Keyspace keys(view, 0, 0);
  const std::optional<storage::Record> record = keys.find(kHashOfCounters);
  if (!record) return 0;
  command::Hash hash(keys, record->value);
  const std::optional<command::HashField> field = hash.find(counter_name(counter));
  return field ? number_in(field->value) : 0;
}

Words read_of_counter(size_t counter) {
  if (counter < kStringCounters) return {"GET", counter_name(counter)};
  return {"HGET", kHashOfCounters, counter_name(counter)};
}

uint64_t number_in(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

uint64_t number_at(storage::View& view, std::string_view key) {
  const std::optional<storage::Record> record = view.get(key);
  return record ? number_in(record->value) : 0;
}

Writes::Writes(Simulation& simulation)
    : simulation_(simulation),
      world_(simulation.world()),
      lifetimes_(world_, simulation.drift_ppm()),
      scripts_(world_),
      accounts_(world_, simulation.table(), simulation.hazards().scripts),
      registrations_(world_) {
  workloads_.push_back(std::make_unique<RandomWrites>(world_));
  workloads_.push_back(std::make_unique<Queues>(world_));
  workloads_.push_back(std::make_unique<Members>(world_));
  workloads_.push_back(std::make_unique<Consumers>(world_));
}

Write Writes::draw(const Node& node) {
  using Kind = Write::Kind;
  Write write;
  write.must_succeed = calm_ && simulation_.is_healthy_member(node);
  if (simulation_.hazards().scripts && world_.one_in(10)) {
    write.kind = Kind::kTask;
    write.task = std::make_shared<const Task>(scripts_.draw(node.id()));
    return write;
  }
  if (world_.one_in(10)) {
    write.kind = Kind::kTask;
    write.task =
        std::make_shared<const Task>(world_.one_in(3) ? accounts_.draw() : registrations_.draw());
    return write;
  }
  if (world_.chance(50)) {
    write.kind = Kind::kTask;
    write.task = std::make_shared<const Task>(workloads_[world_.random(workloads_.size())]->draw());
    return write;
  }
  const uint64_t die = world_.random(12);
  if (die < 4) {
    write.kind = Kind::kCount;
    write.number = world_.random(kCounters);
    write.floor = counters_[write.number].floor();
    ++counters_[write.number].open;
  } else if (die < 6) {
    write.kind = Kind::kAppend;
    write.token = ++last_token_;
    tokens_.emplace(write.token, Token{});
  } else if (die == 6) {
    write.kind = Kind::kCompareAndSet;
    write.number = world_.random(kRegisters);
    write.expected = registers_[write.number];
    write.value = fmt::format("v{}", world_.random());
  } else if (die == 7) {
    write.kind = world_.chance(60) ? Kind::kLock : Kind::kUnlock;
    write.number = world_.random(kLocks);
  } else if (die == 8) {
    write.kind = Kind::kPair;
    write.floor = pair_.floor();
    ++pair_.open;
  } else if (die == 9) {
    write.kind = Kind::kExpiring;
    write.number = world_.random(kExpiringKeys);
  } else {
    write.kind = Kind::kLasting;
    write.number = lifetimes_.draw();
  }
  return write;
}

std::vector<Words> Writes::commands_of(const Write& write) {
  using Kind = Write::Kind;
  switch (write.kind) {
    case Kind::kCount:
      if (write.number < kStringCounters) return {{"INCR", counter_name(write.number)}};
      return {{"HINCRBY", kHashOfCounters, counter_name(write.number), "1"}};
    case Kind::kAppend:
      return {{"APPEND", list_key(write.token / kTokensOfList), list_element(write.token)}};
    case Kind::kCompareAndSet: {
      Words words = {"SET", fmt::format("register:{}", write.number), write.value};
      if (write.expected.empty()) {
        words.push_back("NX");
      } else {
        words.insert(words.end(), {"IFEQ", write.expected});
      }
      return {words};
    }
    case Kind::kLock:
      return {{"SET", fmt::format("lock:{}", write.number), "held", "NX", "PX",
               std::to_string(1 + world_.random(100))}};
    case Kind::kUnlock:
      return {{"DEL", fmt::format("lock:{}", write.number)}};
    case Kind::kPair:
      return {{"INCR", "pair:a"}, {"INCR", "pair:b"}};
    case Kind::kExpiring:
      return {{"SET", fmt::format("expiring:{}", write.number), "x", "PX",
               std::to_string(1 + world_.random(300))}};
    case Kind::kLasting:
      return lifetimes_.commands_of(write.number);
    case Kind::kTask:
      return write.task->commands;
  }
  std::abort();
}

void Writes::answered(const Node& node, const Write& write, std::string_view reply) {
  const std::string_view error = reply.starts_with('-') ? reply.substr(1) : std::string_view();
  const bool executed = error.empty() || (write.kind == Write::Kind::kTask && !is_refusal(error) &&
                                          !error.starts_with(kUncertain));
  if (!executed && !error.starts_with(kCrowdedOut)) return failed(node, write, error);
  ++acknowledged_;
  settle(write, reply);
}

void Writes::count(Counter& counter, uint64_t floor, std::string_view reply) {
  if (!reply.starts_with(':')) world_.violated("INCR was answered '{}'", reply);
  const uint64_t value = number_in(reply.substr(1));
  if (value <= floor) world_.violated("INCR gave {} after {} was acknowledged", value, floor);
  if (!counter.values.insert(value).second) world_.violated("two INCR gave {}", value);
  --counter.open;
  ++counter.acknowledged;
  counter.highest = std::max(counter.highest, value);
}

void Writes::settle(const Write& write, std::string_view reply) {
  using Kind = Write::Kind;
  switch (write.kind) {
    case Kind::kCount:
      return count(counters_[write.number], write.floor, reply);
    case Kind::kPair: {
      if (!reply.starts_with("*2\r\n")) world_.violated("EXEC was answered '{}'", reply);
      const std::string_view numbers = reply.substr(4);
      const std::string_view first = numbers.substr(0, numbers.size() / 2);
      if (first != numbers.substr(first.size())) world_.violated("EXEC was answered '{}'", reply);
      return count(pair_, write.floor, first);
    }
    case Kind::kAppend: {
      Token& token = tokens_[write.token];
      token.fate = Fate::kAcknowledged;
      token.length = number_in(reply.substr(1));
      return;
    }
    case Kind::kCompareAndSet:
      if (reply != "+OK\r\n") return;
      if (!succeeded_.insert({write.number, write.expected}).second) {
        world_.violated("'{}' was replaced twice", write.expected);
      }
      registers_[write.number] = write.value;
      return;
    case Kind::kLasting:
      return lifetimes_.acknowledged(write.number);
    case Kind::kTask:
      if (reply.starts_with('-') && !write.task->may_fail) {
        world_.violated("{} was answered {}", write.task->commands[0][0], reply);
      }
      return write.task->answered(words_in(reply));
    case Kind::kLock:
    case Kind::kUnlock:
    case Kind::kExpiring:
      return;
  }
}

void Writes::failed(const Node& node, const Write& write, std::string_view error) {
  ++errors_;
  // A node that was far behind may have received this write in a snapshot.
  if (write.must_succeed && error.find("its reply is lost") == std::string_view::npos) {
    world_.violated("a write at n{} fails without a fault: {}", node.id(), error);
  }
  if (error.starts_with(kUncertain)) return;
  if (!is_refusal(error)) world_.violated("a write was answered {}", error);
  refused(write);
}

void Writes::level_refusal(const Write& write) {
  ++errors_;
  refused(write);
}

void Writes::refused(const Write& write) {
  if (write.kind == Write::Kind::kTask) write.task->refused();
  if (write.kind == Write::Kind::kCount) --counters_[write.number].open;
  if (write.kind == Write::Kind::kPair) --pair_.open;
  if (write.kind != Write::Kind::kAppend) return;
  Token& token = tokens_[write.token];
  if (token.fate == Fate::kOpen) token.fate = Fate::kRefused;
}

void Writes::believe_done(std::string_view batch) {
  command::BatchReader reader(batch);
  command::BatchItem item;
  while (reader.next(item)) {
    const auto* command = std::get_if<command::BatchCommand>(&item);
    if (command == nullptr || command->args[0] != "APPEND") continue;
    tokens_[number_in(command->args[2])].fate = Fate::kAcknowledged;
  }
}

void Writes::check_counter(std::string_view name, const Counter& counter, uint64_t value) const {
  if (value < counter.acknowledged || value < counter.highest) {
    world_.violated("{} is {}, but {} INCR up to {} were acknowledged", name, value,
                    counter.acknowledged, counter.highest);
  }
  if (value > counter.acknowledged + counter.open) {
    world_.violated("{} is {}, but {} INCR were acknowledged and {} are open", name, value,
                    counter.acknowledged, counter.open);
  }
}

void Writes::check_final_state(Node& node) {
  auto reader = node.store().new_long_reader();
  storage::View& view = reader->begin();
  auto text_at = [&](const std::string& key) {
    std::optional<storage::Record> record = view.get(key);
    return record ? std::string(record->value) : std::string();
  };
  for (size_t i = 0; i < kCounters; ++i) {
    check_counter(counter_name(i), counters_[i], counter_in(view, i));
  }
  check_counter("pair", pair_, number_at(view, "pair:a"));
  for (uint64_t list = 0; list <= last_token_ / kTokensOfList; ++list) {
    check_list(list, text_at(list_key(list)));
  }
  lifetimes_.check_final_state(node.id(), view);
  const auto ask = [&](const Words& command) { return answer(simulation_.table(), view, command); };
  for (const auto& workload : workloads_) workload->check_final_state(ask);
  scripts_.check_final_state(ask);
  registrations_.check_final_state(ask);
  accounts_.check_final_state(ask);
  accounts_.check_all(node.id(), command::acl::read_users(view));
  reader->end();
}

void Writes::check_list(uint64_t list, std::string_view content) {
  std::set<uint64_t> found;
  for (size_t begin = 0; begin < content.size();) {
    const size_t end = content.find(';', begin) + 1;
    const uint64_t number = number_in(content.substr(begin));
    begin = end;
    if (!found.insert(number).second) world_.violated("append {} was executed twice", number);
    auto token = tokens_.find(number);
    if (token == tokens_.end()) world_.violated("append {} was never asked for", number);
    if (token->second.fate == Fate::kRefused) {
      world_.violated("append {} was refused, and executed", number);
    }
    if (token->second.length != 0 && token->second.length != end) {
      world_.violated("append {} was answered {}, but ends at {}", number, token->second.length,
                      end);
    }
  }
  for (uint64_t number = list * kTokensOfList; number < (list + 1) * kTokensOfList; ++number) {
    auto token = tokens_.find(number);
    if (token == tokens_.end() || token->second.fate != Fate::kAcknowledged) continue;
    if (!found.contains(number)) world_.violated("append {} was acknowledged, and is lost", number);
  }
}

}  // namespace kvorum::sim
