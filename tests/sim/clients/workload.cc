#include "tests/sim/clients/workload.h"

#include "base/check.h"
#include "command/executable.h"
#include "resp/reply_parser.h"
#include "state/keyspace.h"

namespace kvorum::sim {

namespace {

void append_words(const resp::Value& value, Words& words) {
  using Type = resp::Value::Type;
  if (value.type == Type::kInteger) words.push_back(std::to_string(value.integer));
  if (value.type == Type::kSimple || value.type == Type::kBulk || value.type == Type::kError) {
    words.push_back(value.text);
  }
  for (const resp::Value& element : value.elements) append_words(element, words);
}

}  // namespace

Words words_in(std::string_view reply) {
  resp::ReplyParser parser;
  parser.feed(reply);
  const auto value = parser.next();
  CHECK(value && *value, "not a reply: {}", reply);
  Words words;
  append_words(**value, words);
  return words;
}

Words answer(const command::CommandTable& table, storage::View& view, const Words& command) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  std::string bytes;
  resp::ReplyWriter reply(bytes, resp::Protocol::kResp2);
  command::Keyspace keys(view, view.applied_state().stamp, 0);
  command::run_read(std::get<command::Read>(table.find(args)->handler), keys, args, reply);
  return words_in(bytes);
}

std::string element_text(uint64_t number) {
  constexpr uint64_t kLongOneIn = 4;
  std::string text = std::to_string(number);
  if (number % kLongOneIn == 0) text.append(1, '.').append(100 + number % 300, 'x');
  return text;
}

}  // namespace kvorum::sim
