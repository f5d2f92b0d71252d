#include "cli/versions/key_creation.h"

#include <algorithm>
#include <utility>

#include "rdb/codec.h"

namespace kvorum::cli {

bool turn_into_creation(std::vector<client::Request>& commands) {
  const auto all_are = [&commands](std::string_view name) {
    return std::ranges::all_of(commands, [name](const auto& each) { return each[0] == name; });
  };
  client::Request& first = commands.front();
  if (commands.size() == 1 && first[0] == "SET") {
    first.emplace_back("NX");
    return true;
  }
  if (commands.size() == 1 && first[0] == "RESTORE") {
    first.erase(std::remove(first.begin() + 4, first.end(), "REPLACE"), first.end());
    return true;
  }
  rdb::Value value;
  if (all_are("HSET")) {
    auto& fields = value.emplace<rdb::Hash>().fields;
    for (client::Request& each : commands)
      fields.push_back({std::move(each[2]), std::move(each[3])});
  } else if (all_are("SADD")) {
    auto& members = value.emplace<rdb::Set>().members;
    for (client::Request& each : commands) members.push_back(std::move(each[2]));
  } else {
    return false;
  }
  client::Request restore{"RESTORE", first[1], "0", rdb::encode(value)};
  commands.assign(1, restore);
  return true;
}

bool has_met_key(const client::Request& command, const resp::Value& reply) {
  if (command[0] == "SET") return reply.is_null();
  return reply.is_error() && reply.text.starts_with("BUSYKEY");
}

}  // namespace kvorum::cli
