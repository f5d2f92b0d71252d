#include "command/streams/stream_read_request.h"

#include <fmt/format.h>

#include "command/streams/stream_common.h"

namespace kvorum::command {
namespace {

bool parse_block(std::string_view text, StreamReadRequest& request, ReplyWriter& reply) {
  const std::optional<int64_t> timeout = parse_integer(text);
  if (!timeout) return fail_parsing("ERR timeout is not an integer or out of range", reply);
  if (*timeout < 0) return fail_parsing("ERR timeout is negative", reply);
  request.block_ms = static_cast<uint64_t>(*timeout);
  request.block = text;
  return true;
}

bool parse_claim_time(std::string_view text, StreamReadRequest& request, ReplyWriter& reply) {
  const std::optional<int64_t> idle = parse_integer(text);
  if (!idle) return fail_parsing("ERR min-idle-time is not an integer or out of range", reply);
  if (*idle < 0) return fail_parsing("ERR min-idle-time must be a positive integer", reply);
  request.claim_ms = static_cast<uint64_t>(*idle);
  request.claim = text;
  return true;
}

bool parse_most(std::string_view text, StreamReadRequest& request, ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(text, reply);
  if (!count) return false;
  request.most = *count > 0 ? static_cast<uint64_t>(*count) : std::numeric_limits<uint64_t>::max();
  return true;
}

bool parse_streams(Args streams, bool by_group, StreamReadRequest& request, ReplyWriter& reply) {
  if (streams.size() % 2 != 0) {
    reply.error(
        fmt::format("ERR Unbalanced '{}' list of streams: for each stream key an ID or "
                    "'{}' must be specified.",
                    by_group ? "xreadgroup" : "xread", by_group ? '>' : '$'));
    return false;
  }
  request.keys = streams.first(streams.size() / 2);
  request.ids = streams.subspan(streams.size() / 2);
  return true;
}

bool refuse_option(std::string_view option, ReplyWriter& reply) {
  reply.error(fmt::format(
      "ERR The {} option is only supported by XREADGROUP. You called XREAD instead.", option));
  return false;
}

// Parses the option at `i`, and moves `i` to its last argument.
bool parse_read_option(Args args, size_t& i, bool by_group, FeatureLevel level,
                       StreamReadRequest& request, ReplyWriter& reply) {
  const size_t more = args.size() - i - 1;
  if (more > 0 && is_word(args[i], "block")) return parse_block(args[++i], request, reply);
  if (more > 0 && is_word(args[i], "count")) return parse_most(args[++i], request, reply);
  if (more > 1 && is_word(args[i], "group")) {
    if (!by_group) return refuse_option("GROUP", reply);
    request.group = args[i + 1];
    request.consumer = args[i + 2];
    i += 2;
    return true;
  }
  if (more > 0 && level.has_redis8() && is_word(args[i], "claim")) {
    return by_group ? parse_claim_time(args[++i], request, reply) : refuse_option("CLAIM", reply);
  }
  if (is_word(args[i], "noack")) {
    if (!by_group) return refuse_option("NOACK", reply);
    request.acknowledged = true;
    return true;
  }
  return fail_parsing(errors::kSyntax, reply);
}

}  // namespace

std::optional<StreamReadRequest> parse_stream_read(Args args, bool by_group, ReplyWriter& reply,
                                                   FeatureLevel level) {
  StreamReadRequest request;
  for (size_t i = 1; i < args.size() && request.keys.empty(); ++i) {
    if (i + 1 < args.size() && is_word(args[i], "streams")) {
      if (!parse_streams(args.subspan(i + 1), by_group, request, reply)) return std::nullopt;
    } else if (!parse_read_option(args, i, by_group, level, request, reply)) {
      return std::nullopt;
    }
  }
  if (request.keys.empty()) return refuse_call(errors::kSyntax, reply);
  if (by_group && !request.group) {
    return refuse_call("ERR Missing GROUP option for XREADGROUP", reply);
  }
  return request;
}

}  // namespace kvorum::command
