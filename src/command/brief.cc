#include "command/brief.h"

#include <algorithm>
#include <array>
#include <variant>

#include "command/batch.h"
#include "command/etcd/etcd_commands.h"
#include "command/parse.h"

namespace kvorum::command {
namespace {

// Brief, although Redis does not call them fast. Removing a large value is left to due work.
constexpr std::array<std::string_view, 6> kOtherBriefWrites{"set",  "setex",  "psetex",
                                                            "mset", "msetex", "del"};
// The other writes of hashes rewrite values that they do not name.
constexpr std::array<std::string_view, 7> kBriefHashWrites{
    "hset", "hmset", "hsetnx", "hsetex", "hdel", "hincrby", "hincrbyfloat"};
constexpr size_t kBriefBatchBytesMax = 128 << 10;
// More than one brief command needs, after all that came before it in its part of the entry.
constexpr uint64_t kRoomForBriefBytes = 512 << 20;
// A command of a few bytes may write a whole row anew, and early versions have stored long ones.
constexpr uint64_t kRewrittenBytesMax = kValueBytesMaxDefault;
constexpr uint64_t kLoggedCallBytesMin = 8;

bool is_one_of(const CommandSpec& spec, std::span<const std::string_view> names) {
  return std::ranges::find(names, spec.name) != names.end();
}

// With `~`, XADD removes a limited number of entries, unless LIMIT says otherwise. With DELREF and
// ACKED, the work depends on the groups.
bool may_trim_much(Args args) {
  for (size_t at = 2; at + 1 < args.size(); ++at) {
    const std::string_view word = args[at];
    if (is_word(word, "maxlen") || is_word(word, "minid")) {
      if (args[at + 1] != "~") return true;
      at += 2;
    } else if (is_word(word, "idmp")) {
      at += 2;
    } else if (is_word(word, "idmpauto")) {
      ++at;
    } else if (!is_word(word, "nomkstream") && !is_word(word, "keepref")) {
      return is_word(word, "limit") || is_word(word, "delref") || is_word(word, "acked");
    }
  }
  return true;
}

// Such as a pop with a count, or GETDEL.
bool may_handle_much(const CommandSpec& spec, Args args) {
  if (spec.group != "string") return is_pop(spec) && args.size() > 2;
  const auto* write = std::get_if<Write>(&spec.handler);
  if (write == nullptr || is_pop(spec) || write->returns != nullptr) return true;
  return write->handles != nullptr && !edits_string(spec) && write->handles(args).has_value();
}

// Its rows have the member in their keys, which may be huge.
bool pops_member(const CommandSpec& spec) {
  return is_pop(spec) && spec.group != "list";
}

}  // namespace

bool is_brief(const CommandSpec& spec, Args args) {
  if (has_flag(spec, kFlagEtcd)) return is_brief_etcd_write(spec, args);
  if (spec.group == "stream") {
    return spec.name == "xadd" ? !may_trim_much(args) : spec.name == "xack";
  }
  if (spec.group == "hash" && is_write(spec)) return is_one_of(spec, kBriefHashWrites);
  // Unlike in Redis, it has an event for each key.
  if (spec.name == "swapdb") return false;
  return has_flag(spec, kFlagFast | kFlagPops) || is_one_of(spec, kOtherBriefWrites) ||
         edits_string(spec);
}

bool is_brief_batch(const CommandTable& table, std::string_view data) {
  if (data.size() > kBriefBatchBytesMax) return false;
  const auto is_brief_call = [&table](Args args) {
    const CommandSpec* const spec = table.find(args);
    return spec != nullptr && is_brief(*spec, args) && !may_handle_much(*spec, args);
  };
  const auto is_brief_item = [&](const BatchItem& item) {
    if (const auto* command = std::get_if<BatchCommand>(&item)) return is_brief_call(command->args);
    const auto* transaction = std::get_if<BatchTransaction>(&item);
    return transaction != nullptr && std::ranges::all_of(transaction->commands, [&](Args args) {
             return is_brief_call(args) && !pops_member(*table.find(args));
           });
  };
  BatchReader reader(data);
  for (BatchItem item; reader.next(item);) {
    if (!is_brief_item(item)) return false;
  }
  return reader.ok();
}

bool brief_batch_fits(std::string_view data, uint64_t room) {
  if (room < kRoomForBriefBytes) return false;
  const uint64_t rewrites_max = (room - kRoomForBriefBytes) / kRewrittenBytesMax;
  if (data.size() / kLoggedCallBytesMin <= rewrites_max) return true;
  BatchReader reader(data);
  for (BatchItem item; reader.next(item);) {
    const auto* transaction = std::get_if<BatchTransaction>(&item);
    if (transaction != nullptr && transaction->commands.size() > rewrites_max) return false;
  }
  return true;
}

}  // namespace kvorum::command
