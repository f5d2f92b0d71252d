#include "command/scan_options.h"

#include <algorithm>

#include "base/parse_number.h"
#include "command/parse.h"

namespace kvorum::command {

namespace {

bool omits_values(const Keyspace& keys, ScanOf what, std::string_view option) {
  if (what == ScanOf::kFields) return is_word(option, "novalues");
  // A script's reads must have the same result on older members.
  return what == ScanOf::kScoredMembers && is_word(option, "noscores") &&
         keys.feature_level().has_redis8();
}

}  // namespace

std::optional<uint64_t> parse_cursor(std::string_view text, resp::ReplyWriter& reply) {
  // Redis accepts whatever strtoul does, except for spaces.
  if (text.empty()) return 0;
  const bool has_sign = text[0] == '-' || text[0] == '+';
  const std::optional<uint64_t> cursor = parse_number<uint64_t>(text.substr(has_sign ? 1 : 0));
  if (!cursor) reply.error("ERR invalid cursor");
  return cursor && text[0] == '-' ? -*cursor : cursor;
}

std::optional<ScanOptions> parse_scan_options(const Keyspace& keys, Args args, size_t begin,
                                              ScanOf what, resp::ReplyWriter& reply) {
  ScanOptions options;
  for (size_t i = begin; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (has_value && is_word(args[i], "count")) {
      const std::optional<int64_t> count = parse_integer(args[++i], reply);
      if (!count) return std::nullopt;
      if (*count < 1) return refuse_call(errors::kSyntax, reply);
      options.count = std::min(static_cast<uint64_t>(*count), keys.size_limits().scanned_max);
    } else if (has_value && is_word(args[i], "match")) {
      options.pattern.emplace(args[++i]);
    } else if (has_value && what == ScanOf::kKeys && is_word(args[i], "type")) {
      options.type = args[++i];
    } else if (omits_values(keys, what, args[i])) {
      options.no_values = true;
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  return options;
}

}  // namespace kvorum::command
