// Applies an update to string keys, as if its signature were valid. After its commands, the keys
// must have exactly the records that the rules ask for.
//
//   input := { name "/" type " " value "&" } "|" message
#include <algorithm>
#include <map>
#include <string>

#include "base/check.h"
#include "base/split.h"
#include "frontend/dns/updates/update_values.h"

namespace kvorum::dns {
namespace {

using Strings = std::map<std::string, std::string>;

bool load(const Strings& keys, UpdateValues& values) {
  return std::ranges::all_of(keys, [&](const auto& row) {
    resp::Value value;
    value.type = resp::Value::Type::kBulk;
    value.text = row.second;
    return values.add({row.first, "string", "1-0", -1, value}).has_value();
  });
}

UpdatedNames as_stored(const UpdatedNames& names) {
  UpdatedNames stored;
  for (const auto& [owner, sets] : names) {
    for (const auto& [type, set] : sets) {
      for (const auto& [data, ttl] : set) stored[owner][type].try_emplace(data);
    }
  }
  return stored;
}

void run(std::string_view input) {
  constexpr size_t kHeaderBytes = 12;
  static const Settings settings = Settings::from(Config()).value();
  static RecordLines lines;
  static Query message;
  Strings keys;
  for (std::string_view rows = take_until(input, '|'); !rows.empty();) {
    std::string_view row = take_until(rows, '&');
    const std::string path(take_until(row, ' '));
    keys["dns." + path] = row;
  }
  if (input.size() < kHeaderBytes || !message.parse(input)) return;
  const auto update = Update::parse(message, settings);
  UpdateValues before(settings, lines);
  if (!update || !load(keys, before)) return;
  UpdatedNames wanted = before.records();
  const uint16_t code = update->apply(settings, wanted);
  const auto commands = before.commands_for(wanted);
  if (!commands) return;
  CHECK(code == 0 || commands->empty());
  for (const client::Request& command : *commands) {
    keys.erase(command[1]);
    if (command[0] == "SET") keys[command[1]] = command[2];
  }
  UpdateValues after(settings, lines);
  CHECK(load(keys, after) && after.records() == as_stored(wanted));
}

}  // namespace
}  // namespace kvorum::dns

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::dns::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
