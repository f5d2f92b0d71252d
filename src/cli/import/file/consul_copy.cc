#include "cli/import/file/consul_copy.h"

#include <utility>

#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::import {

namespace {

// ARGV = value flags. As in `consul kv import`, an entry that is locked stays locked.
constexpr const char* kStoreEntryLua = R"(local key = KEYS[1]
local is_hash = redis.call('TYPE', key).ok == 'hash'
if not is_hash or (redis.call('HGET', key, 'session') or '') == '' then
  if ARGV[2] == '0' then return redis.call('SET', key, ARGV[1]) end
  redis.call('DEL', key)
end
return redis.call('HSET', key, 'value', ARGV[1], 'flags', ARGV[2]))";

std::optional<std::string> option_in(const resp::Value& reply) {
  if (reply.elements.size() != 2) return std::nullopt;
  return reply.elements[1].text;
}

}  // namespace

Status ConsulCopy::begin(Target& target) {
  db_ = target.db();
  if (readers_ == ConsulReaders::kRedis) return ok();
  const auto options =
      target.read({{"CONFIG", "GET", "consul.port"}, {"CONFIG", "GET", "consul.prefix"}});
  if (!options) return tl::unexpected(options.error());
  const std::optional<std::string> port = option_in(options->front());
  const std::string folder = option_in(options->back()).value_or("consul/") + "kv/";
  const auto allowed = target.read({{"EVAL", "return 1", "1", folder + "\1"}});
  if (!allowed) return tl::unexpected(allowed.error());
  const bool is_demanded = readers_ == ConsulReaders::kConsul;
  if (db_ != 0) {
    obstacle_ = "the Consul port serves only database 0; omit --db";
  } else if (allowed->front().is_error()) {
    obstacle_ = fmt::format("this user may not run scripts on {}*; choose another user",
                            cli::printable(folder));
  } else if (!is_demanded && port.value_or("0") == "0") {
    obstacle_ = fmt::format("{}; to write them under {}, add --only-for consul",
                            port ? "this node has no consul.port" : "consul.port cannot be read",
                            cli::printable(folder));
  } else {
    folder_ = folder;
  }
  if (is_demanded && folder_.empty()) return fail("{}", obstacle_);
  if (is_demanded && !port) cli::report("consul.prefix cannot be read, so its default is assumed");
  return ok();
}

void ConsulCopy::add(ConsulKey entry) {
  flagged_ += entry.flags != 0 ? 1 : 0;
  if (!folder_.empty()) {
    loader_.writer().add(0, {"EVAL", kStoreEntryLua, "1", folder_ + entry.key, entry.value,
                             std::to_string(entry.flags)});
  }
  if (readers_ == ConsulReaders::kConsul) return report_.add_copied(1);
  loader_.add_string(db_, std::move(entry.key), std::move(entry.value));
}

void ConsulCopy::report_places() const {
  if (!obstacle_.empty()) cli::report("Consul's clients will not see these keys: " + obstacle_);
  if (folder_.empty()) {
    if (flagged_ > 0) cli::report(fmt::format("the flags of {} keys are not kept", flagged_));
    return;
  }
  cli::report(fmt::format("Consul's clients read the entries under {}{}", cli::printable(folder_),
                          readers_ == ConsulReaders::kAll
                              ? ". A separate copy of each has its own name, for Redis clients; "
                                "--only-for consul omits those"
                              : ""));
}

}  // namespace kvorum::import
