#include "cli/import/redis/commands.h"

#include <strings.h>

#include <algorithm>

#include "base/parse_number.h"
#include "cli/import/redis/deadlines.h"
#include "cli/import/redis/mapped_command.h"

namespace kvorum::import::redis {

namespace {

// These change no data that kvorum keeps. The writer forms its own transactions.
constexpr std::string_view kIgnoredCommands[] = {"PING",    "REPLCONF", "MULTI",   "EXEC",
                                                 "PUBLISH", "SPUBLISH", "PFCOUNT", "XIDMPRECORD"};

// Redis sends IDMP with the id that it has chosen, which XADD refuses. False: it has chosen none,
// because the message was a duplicate.
bool drop_idempotence(Request& xadd) {
  auto at = xadd.begin() + 2;
  const auto is = [&at](const char* option) { return strcasecmp(at->c_str(), option) == 0; };
  while (xadd.end() - at > 3) {
    if (is("IDMP") || is("IDMPAUTO")) {
      at = xadd.erase(at, at + (is("IDMP") ? 3 : 2));
    } else if (is("MAXLEN") || is("MINID") || is("LIMIT")) {
      at += at[1] == "=" || at[1] == "~" ? 3 : 2;
    } else if (is("NOMKSTREAM") || is("KEEPREF") || is("DELREF") || is("ACKED")) {
      ++at;
    } else {
      break;
    }
  }
  return *at != "*";
}

// A transaction may end between these writes. That is safe, because each one requests a repair.
void add_mapped(Request command, Writer& writer) {
  const uint64_t db = writer.position().db;
  MappedCommand mapped = map_command(writer.map(), db, std::move(command));
  if (!mapped.gap.empty()) writer.refuse(fmt::format("a command in database {}", db), mapped.gap);
  for (auto& [in, write] : mapped.writes) writer.add(in, std::move(write));
}

}  // namespace

Result<bool> apply_command(Request command, Writer& writer) {
  Position& position = writer.position();
  // The deadlines of a database that is left out must not cause a repair.
  Position unused;
  postpone_deadlines(command, writer.map().target_of(position.db) ? position : unused);
  if (command[0] == "XADD" && command.size() > 2 && !drop_idempotence(command)) return false;
  if (command[0] == "SELECT") {
    if (!parse_number(command.back(), position.db))
      return fail("the source sent an invalid SELECT");
    return false;
  }
  if (std::ranges::count(kIgnoredCommands, command[0]) > 0) return false;
  if (command[0] == "FUNCTION") {
    writer.add_function(std::move(command));
  } else if (writer.map().is_whole()) {
    writer.add(position.db, std::move(command));
  } else {
    add_mapped(std::move(command), writer);
  }
  return writer.status().map([] { return true; });
}

}  // namespace kvorum::import::redis
