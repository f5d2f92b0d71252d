#include "command/streams/stream_idempotence.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "command/streams/stream_common.h"

namespace kvorum::command {
namespace {

// Part of the stored format.
std::string idempotence_digest(std::string_view text) {
  constexpr size_t kKeptBytes = 16;
  unsigned char hash[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash);
  return {reinterpret_cast<const char*>(hash), kKeptBytes};
}

std::string digest_of_entry(Args fields) {
  std::vector<std::pair<std::string_view, std::string_view>> pairs;
  for (size_t i = 0; i < fields.size(); i += 2) pairs.emplace_back(fields[i], fields[i + 1]);
  std::ranges::sort(pairs);
  std::string text;
  ByteWriter writer(text);
  for (const auto& [name, value] : pairs) {
    writer.string(name);
    writer.string(value);
  }
  return idempotence_digest(text);
}

struct ProducerSetting {
  std::string_view name;
  int64_t most = 0;
  std::string_view unit;
  std::optional<uint64_t> value = {};

  // False: an error reply was written.
  bool parse(std::string_view text, ReplyWriter& reply) {
    if (value) return fail_parsing(fmt::format("ERR {} specified multiple times", name), reply);
    const std::optional<int64_t> number = parse_integer(text, reply);
    if (!number) return false;
    if (*number < 1 || *number > most) {
      return fail_parsing(fmt::format("ERR {} must be between 1 and {} {}", name, most, unit),
                          reply);
    }
    value = static_cast<uint64_t>(*number);
    return true;
  }
};

void xcfgset(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<storage::Record> record = keys.open_stored(args[1]);
  if (!record) return reply.error(errors::kNoSuchKey);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (args.size() == 2) return reply.error("ERR At least one parameter must be specified");
  ProducerSetting duration{"IDMP-DURATION", 86'400, "seconds"};
  ProducerSetting size{"IDMP-MAXSIZE", 10'000, "entries"};
  for (size_t i = 2; i < args.size(); i += 2) {
    const bool is_size = is_word(args[i], "idmp-maxsize");
    const bool known = is_size || is_word(args[i], "idmp-duration");
    if (!known || i + 1 == args.size()) return reply.error(errors::kSyntax);
    if (!(is_size ? size : duration).parse(args[i + 1], reply)) return;
  }
  Stream stream(keys, record->value);
  StreamProducers producers(keys, stream);
  producers.set_limits({.seconds = duration.value.value_or(producers.limits().seconds),
                        .messages_max = size.value.value_or(producers.limits().messages_max)});
  reply.ok();
}

constexpr CommandSpec kStreamIdempotenceRows[] = {
    {.name = "xcfgset",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "8.6.0",
     .complexity = "O(1)",
     .summary = "Sets how many messages of each producer a stream remembers, and for how long",
     .syntax = "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
     .handler = Write{xcfgset},
     .level = kRedis8},
};

}  // namespace

bool is_idempotence_option(Args rest) {
  return (rest.size() > 2 && is_word(rest[0], "idmp")) ||
         (rest.size() > 1 && is_word(rest[0], "idmpauto"));
}

bool parse_idempotence(Args args, size_t& i, std::optional<Idempotence>& option,
                       ReplyWriter& reply) {
  if (option)
    return fail_parsing("ERR syntax error, IDMP/IDMPAUTO specified multiple times", reply);
  const bool automatic = is_word(args[i], "idmpauto");
  option = Idempotence{.producer = args[++i], .message = {}};
  if (option->producer.empty()) {
    return fail_parsing(fmt::format("ERR syntax error, {} requires a non-empty producer ID",
                                    automatic ? "IDMPAUTO" : "IDMP"),
                        reply);
  }
  if (automatic) return true;
  option->message = args[++i];
  if (!option->message.empty()) return true;
  return fail_parsing("ERR syntax error, IDMP requires a non-empty idempotent ID", reply);
}

ProducedMessage produced_message(const Idempotence& option, Args fields) {
  return {idempotence_digest(option.producer),
          option.message.empty() ? digest_of_entry(fields) : idempotence_digest(option.message)};
}

std::span<const CommandSpec> stream_idempotence_commands() {
  return kStreamIdempotenceRows;
}

}  // namespace kvorum::command
