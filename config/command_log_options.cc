#include "config/option_rows.h"

namespace kvorum::config {

void add_command_log(Rows& rows) {
  rows.push_back(
      {"commandlog.request_bytes", "commandlog-request-larger-than", "", kAtRunTime,
       number(FIELD(commandlog.request_bytes), -1, kIntMax),
       "Size in bytes from which a request is recorded in COMMANDLOG. 0 records all, -1 none."});
  rows.push_back({"commandlog.max_requests", "commandlog-large-request-max-len", "", kAtRunTime,
                  number(FIELD(commandlog.max_requests), 0, 1'000'000),
                  "Maximum number of large requests in COMMANDLOG."});
  rows.push_back(
      {"commandlog.reply_bytes", "commandlog-reply-larger-than", "", kAtRunTime,
       number(FIELD(commandlog.reply_bytes), -1, kIntMax),
       "Size in bytes from which a reply is recorded in COMMANDLOG. 0 records all, -1 none."});
  rows.push_back({"commandlog.max_replies", "commandlog-large-reply-max-len", "", kAtRunTime,
                  number(FIELD(commandlog.max_replies), 0, 1'000'000),
                  "Maximum number of large replies in COMMANDLOG."});
  // Valkey's names for the options of SLOWLOG.
  add_setting(rows, "commandlog-execution-slower-than", kAtRunTime,
              number(FIELD(slowlog.slower_than_us), -1, kIntMax));
  add_setting(rows, "commandlog-slow-execution-max-len", kAtRunTime,
              number(FIELD(slowlog.max_entries), 0, 1'000'000));
}

}  // namespace kvorum::config
