#include "tests/sim/clients/queues.h"

#include <cctype>

#include "tests/sim/clients/writes.h"

namespace kvorum::sim {

namespace {

constexpr const char* kPopped = "queue:popped";
constexpr const char* kMoved = "queue:moved";
constexpr const char* kAtWork = "queue:at-work";

}  // namespace

Task Queues::draw() {
  const uint64_t die = world_.random(8);
  if (die < 3) return push();
  if (die < 5) return pop();
  return die < 7 || at_work_.empty() ? move() : finish();
}

Task Queues::push() {
  const bool moves = world_.chance(50);
  Task task{.commands = {{world_.chance(80) ? "RPUSH" : "LPUSH", moves ? kMoved : kPopped}}};
  const uint64_t first = elements_.size();
  const uint64_t end = first + 1 + world_.random(4);
  for (uint64_t number = first; number < end; ++number) {
    elements_.push_back({.moves = moves});
    task.commands[0].push_back(element_text(number));
  }
  const auto settle = [this, first, end](Fate fate) {
    for (uint64_t number = first; number < end; ++number) elements_[number].pushed = fate;
  };
  task.answered = [settle](const Words&) { settle(Fate::kAcknowledged); };
  task.refused = [settle] { settle(Fate::kRefused); };
  return task;
}

Task Queues::pop() {
  const uint64_t most = 1 + world_.random(4);
  const std::string count = std::to_string(most);
  const std::vector<Words> commands = {
      {"LPOP", kPopped},
      {"RPOP", kPopped},
      {"BLPOP", "queue:none", kPopped, "0"},
      {"LPOP", kPopped, count},
      {"LMPOP", "2", "queue:none", kPopped, "LEFT", "COUNT", count}};
  pops_open_ += most;
  return {.commands = {commands[world_.random(commands.size())]},
          .answered =
              [this, most](const Words& reply) {
                pops_open_ -= most;
                deliver(reply);
              },
          .refused = [this, most] { pops_open_ -= most; }};
}

Task Queues::move() {
  const std::vector<Words> commands = {{"LMOVE", kMoved, kAtWork, "LEFT", "RIGHT"},
                                       {"RPOPLPUSH", kMoved, kAtWork},
                                       {"BLMOVE", kMoved, kAtWork, "LEFT", "LEFT", "0"}};
  return {.commands = {commands[world_.random(commands.size())]},
          .answered = [this](const Words& reply) {
            deliver(reply);
            for (const std::string& text : reply) at_work_.push_back(number_in(text));
          }};
}

Task Queues::finish() {
  std::swap(at_work_[world_.random(at_work_.size())], at_work_.back());
  const uint64_t number = at_work_.back();
  at_work_.pop_back();
  elements_[number].removed = Fate::kOpen;
  return {.commands = {{"LREM", kAtWork, "1", element_text(number)}},
          .answered =
              [this, number](const Words& reply) {
                if (reply[0] != "1") world_.violated("element {} was moved, and is lost", number);
                elements_[number].removed = Fate::kAcknowledged;
              },
          .refused =
              [this, number] {
                elements_[number].removed = Fate::kRefused;
                at_work_.push_back(number);
              }};
}

// A reply may also contain the name of the queue.
void Queues::deliver(const Words& reply) {
  for (const std::string& text : reply) {
    if (std::isdigit(static_cast<unsigned char>(text[0])) == 0) continue;
    const uint64_t number = number_in(text);
    if (number >= elements_.size() || elements_[number].pushed == Fate::kRefused) {
      world_.violated("element {} was delivered, but never pushed", number);
    }
    if (text != element_text(number)) world_.violated("element {} has changed", number);
    if (std::exchange(elements_[number].delivered, true)) {
      world_.violated("element {} was delivered twice", number);
    }
  }
}

std::map<uint64_t, const char*> Queues::place_all(const Ask& ask) const {
  std::map<uint64_t, const char*> places;
  for (const char* list : {kPopped, kMoved, kAtWork}) {
    for (const std::string& text : ask({"LRANGE", list, "0", "-1"})) {
      if (!places.emplace(number_in(text), list).second) {
        world_.violated("element {} is in the queues twice", number_in(text));
      }
    }
  }
  return places;
}

void Queues::check_final_state(const Ask& ask) {
  const std::map<uint64_t, const char*> places = place_all(ask);
  uint64_t missing = 0;
  for (uint64_t number = 1; number < elements_.size(); ++number) {
    const Element& element = elements_[number];
    const auto place = places.find(number);
    if (place != places.end()) {
      check_place(number, element, place->second);
    } else if (element.pushed != Fate::kAcknowledged) {
      continue;
    } else if (!element.moves) {
      missing += element.delivered ? 0 : 1;
    } else if (element.removed == Fate::kRefused) {
      world_.violated("element {} was pushed, and is lost", number);
    }
  }
  if (missing > pops_open_) {
    world_.violated("{} elements are lost, but pops that were not answered took at most {}",
                    missing, pops_open_);
  }
}

void Queues::check_place(uint64_t number, const Element& element, const char* place) const {
  if (element.pushed == Fate::kRefused) {
    world_.violated("the push of element {} was refused, and executed", number);
  }
  if (element.removed == Fate::kAcknowledged || (element.delivered && place != kAtWork)) {
    world_.violated("element {} was taken, and is in {} again", number, place);
  }
}

}  // namespace kvorum::sim
