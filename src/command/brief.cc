#include "command/brief.h"

#include <algorithm>
#include <array>
#include <variant>

#include "command/batch.h"
#include "command/parse.h"

namespace kvorum::command {
namespace {

// Brief, although Redis does not call them fast. Removing a large value is left to due work.
constexpr std::array<std::string_view, 6> kOtherBriefWrites{"set",  "setex",  "psetex",
                                                            "mset", "msetex", "del"};
constexpr size_t kBriefBatchBytesMax = 128 << 10;
// More than all brief entries of one transaction add, apart from the strings that they write anew.
constexpr uint64_t kRoomForBriefBytes = 512 << 20;
// A command of a few bytes may write a whole string anew, in the store and in the history.
constexpr uint64_t kRewrittenBytesMax = 2 << 20;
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

}  // namespace

bool is_brief(const CommandSpec& spec, Args args) {
  if (spec.group == "stream") {
    return spec.name == "xadd" ? !may_trim_much(args) : spec.name == "xack";
  }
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
    return transaction != nullptr && std::ranges::all_of(transaction->commands, is_brief_call);
  };
  BatchReader reader(data);
  for (BatchItem item; reader.next(item);) {
    if (!is_brief_item(item)) return false;
  }
  return reader.ok();
}

bool brief_batch_fits(const CommandTable& table, std::string_view data, uint64_t room) {
  if (room < kRoomForBriefBytes) return false;
  const uint64_t rewrites_max = (room - kRoomForBriefBytes) / kRewrittenBytesMax;
  if (data.size() / kLoggedCallBytesMin <= rewrites_max) return true;
  uint64_t rewrites = 0;
  const auto count = [&](Args args) {
    const CommandSpec* const spec = table.find(args);
    rewrites += spec != nullptr && (has_flag(*spec, kFlagMovesValues) || edits_string(*spec));
  };
  BatchReader reader(data);
  for (BatchItem item; reader.next(item);) {
    if (const auto* command = std::get_if<BatchCommand>(&item)) count(command->args);
    if (const auto* transaction = std::get_if<BatchTransaction>(&item)) {
      std::ranges::for_each(transaction->commands, count);
    }
  }
  return rewrites <= rewrites_max;
}

}  // namespace kvorum::command
