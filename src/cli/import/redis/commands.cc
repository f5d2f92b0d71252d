#include "cli/import/redis/commands.h"

#include <strings.h>

#include <algorithm>

#include "base/parse_number.h"
#include "cli/import/redis/deadlines.h"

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

}  // namespace

Result<bool> apply_command(Request command, Writer& writer) {
  Position& position = writer.position();
  postpone_deadlines(command, position);
  if (command[0] == "XADD" && command.size() > 2 && !drop_idempotence(command)) return false;
  if (command[0] == "SELECT") {
    if (!parse_number(command.back(), position.db))
      return fail("the source sent an invalid SELECT");
    return false;
  }
  if (std::ranges::count(kIgnoredCommands, command[0]) > 0) return false;
  writer.add(position.db, std::move(command));
  return writer.status().map([] { return true; });
}

}  // namespace kvorum::import::redis
