#include "command/table.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>

#include "base/check.h"
#include "base/letter_case.h"
#include "command/parse.h"
#include "state/database.h"
#include "state/work_limits.h"

namespace kvorum::command {

namespace {

// A name in lower case. It needs no heap memory, because every command is looked up with one.
class FoldedName {
 public:
  // False if the name is too long for any row.
  bool append(std::string_view text) {
    if (text.size() > bytes_.size() - size_) return false;
    std::transform(text.begin(), text.end(), bytes_.begin() + size_, lower_letter);
    size_ += text.size();
    return true;
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, CommandTable::kNameBytesMax> bytes_;
  size_t size_ = 0;
};

// Redis' error messages print arguments as C strings, and at most 128 bytes of a name.
std::string_view printed(std::string_view arg, size_t most) {
  return arg.substr(0, std::min(arg.find('\0'), most));
}

std::string unknown_subcommand(Args args) {
  std::string container(args[0]);
  for (char& c : container) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - ('a' - 'A')) : c;
  return fmt::format("ERR unknown subcommand '{}'. Try {} HELP.", printed(args[1], 128), container);
}

}  // namespace

std::string unknown_command(Args args) {
  constexpr size_t kShown = 128;
  std::string shown;
  for (size_t i = 1; i < args.size() && shown.size() < kShown; ++i) {
    shown += fmt::format("'{}' ", printed(args[i], kShown - shown.size()));
  }
  return fmt::format("ERR unknown command '{}', with args beginning with: {}",
                     printed(args.empty() ? std::string_view() : args[0], kShown), shown);
}

size_t CommandTable::slot_of(std::string_view name) const {
  constexpr uint64_t kMixer = 0x9e3779b97f4a7c15;
  uint64_t hash = 0;
  for (const char c : name) hash = hash * 33 + static_cast<uint8_t>(c);
  for (size_t slot = hash * kMixer >> (64 - kSlotBits);; slot = (slot + 1) % (1U << kSlotBits)) {
    const std::string_view other = slots_[slot].name;
    if (other.empty() || std::ranges::equal(other, name, std::equal_to<>())) return slot;
  }
}

CommandTable::Entry& CommandTable::entry_for(std::string_view name) {
  Entry& entry = slots_[slot_of(name)];
  names_ += entry.name.empty() ? 1U : 0U;
  CHECK(names_ <= slots_.size() / 2, "the command table needs more slots");
  entry.name = name;
  return entry;
}

void CommandTable::add(std::span<const CommandSpec> rows) {
  for (const CommandSpec& row : rows) {
    CHECK(row.name.size() <= kNameBytesMax, "{}", row.name);
    CHECK(lookup(row.name) == nullptr, "two rows named {}", row.name);
    entry_for(row.name).spec = &row;
    const size_t bar = row.name.find('|');
    if (bar != std::string_view::npos) entry_for(row.name.substr(0, bar)).has_subcommands = true;
  }
}

const CommandTable::Entry* CommandTable::lookup(std::string_view name) const {
  const Entry& entry = slots_[slot_of(name)];
  return entry.spec != nullptr ? &entry : nullptr;
}

const CommandSpec* CommandTable::find(Args args) const {
  FoldedName name;
  const std::string_view first = args.empty() ? std::string_view() : shown_key(args[0]);
  if (first.empty() || !name.append(first) || first.find('|') != std::string_view::npos) {
    return nullptr;
  }
  const Entry* entry = lookup(name.view());
  if (entry == nullptr) return nullptr;
  if (!entry->spec->reading_row.empty() && refusal(entry->spec, args).empty() &&
      keys_of(*entry->spec, args).size() == 1) {
    return find_name(entry->spec->reading_row);
  }
  if (!entry->has_subcommands || args.size() == 1) return entry->spec;
  if (!name.append("|") || !name.append(args[1])) return nullptr;
  const Entry* subcommand = lookup(name.view());
  return subcommand == nullptr ? nullptr : subcommand->spec;
}

const CommandSpec* CommandTable::find_name(std::string_view name) const {
  FoldedName folded;
  if (!folded.append(name)) return nullptr;
  const Entry* entry = lookup(folded.view());
  return entry == nullptr ? nullptr : entry->spec;
}

const CommandSpec* CommandTable::find_public(std::string_view name) const {
  const CommandSpec* spec = find_name(name);
  return spec != nullptr && !is_public(*spec) ? nullptr : spec;
}

std::vector<const CommandSpec*> CommandTable::all_rows() const {
  std::vector<const CommandSpec*> rows;
  for (const Entry& entry : slots_) {
    if (entry.spec != nullptr && is_public(*entry.spec)) rows.push_back(entry.spec);
  }
  return rows;
}

std::vector<const CommandSpec*> CommandTable::rows() const {
  std::vector<const CommandSpec*> rows = all_rows();
  std::erase_if(
      rows, [](const CommandSpec* row) { return row->name.find('|') != std::string_view::npos; });
  std::ranges::sort(rows, {}, &CommandSpec::name);
  return rows;
}

std::vector<const CommandSpec*> CommandTable::subcommands(const CommandSpec& container) const {
  std::vector<const CommandSpec*> rows;
  const std::string prefix = fmt::format("{}|", container.name);
  for (const Entry& entry : slots_) {
    if (entry.spec != nullptr && entry.name.starts_with(prefix)) rows.push_back(entry.spec);
  }
  std::ranges::sort(rows, {}, &CommandSpec::name);
  return rows;
}

std::string CommandTable::refusal(const CommandSpec* spec, Args args) const {
  if (spec == nullptr) {
    const bool container = args.size() > 1 && args[0].find('|') == std::string_view::npos &&
                           find_public(args[0]) != nullptr;
    return container ? unknown_subcommand(args) : unknown_command(args);
  }
  const auto count = static_cast<int64_t>(args.size());
  const bool fits = spec->arity >= 0 ? count == spec->arity : count >= -spec->arity;
  // A container cannot run without a subcommand.
  if (fits && !std::holds_alternative<Container>(spec->handler)) return {};
  return fmt::format("ERR wrong number of arguments for '{}' command", spec->name);
}

namespace {

std::vector<std::string_view> keys_after(std::string_view keyword, int from, Args args) {
  size_t at = 1;
  while (at < args.size() &&
         !std::ranges::equal(args[at], keyword, {}, lower_letter, lower_letter)) {
    at += is_word(args[at], "group") ? 3 : 1;  // a group or consumer may be named like the keyword
  }
  if (at >= args.size() || at < static_cast<size_t>(from)) return {};
  const Args rest = args.subspan(at + 1);
  const Args keys = rest.first(rest.size() / 2);
  return {keys.begin(), keys.end()};
}

// The keys after their number, which is at `count_at`, with `step` arguments for each. nullopt:
// there are not so many arguments.
std::optional<Args> counted_keys(size_t count_at, size_t step, Args args) {
  if (count_at >= args.size()) return std::nullopt;
  const Args rest = args.subspan(count_at + 1);
  const std::optional<int64_t> count = parse_integer(args[count_at]);
  if (!count || *count < 1 || static_cast<uint64_t>(*count) > rest.size() / step) {
    return std::nullopt;
  }
  return rest.first(static_cast<size_t>(*count) * step);
}

}  // namespace

std::vector<std::string_view> keys_of(const CommandSpec& spec, Args args) {
  std::vector<std::string_view> keys;
  if (spec.find_keys != nullptr) {
    spec.find_keys(args, keys);
    return keys;
  }
  if (!spec.key_keyword.empty()) {
    return keys_after(spec.key_keyword, spec.key_keyword_from, args);
  }
  const auto count = static_cast<int64_t>(args.size());
  const int64_t last = spec.keys.last >= 0 ? spec.keys.last : count + spec.keys.last;
  for (int64_t i = spec.keys.first; i > 0 && i <= std::min(last, count - 1); i += spec.keys.step) {
    keys.push_back(args[static_cast<size_t>(i)]);
  }
  if (spec.key_count_at == 0) return keys;
  const auto step = static_cast<size_t>(std::max(spec.keys.step, 1));
  const std::optional<Args> counted =
      counted_keys(static_cast<size_t>(spec.key_count_at), step, args);
  if (!counted) return {};  // as in Redis, such a call names no keys at all
  keys.reserve(keys.size() + counted->size() / step);
  for (size_t i = 0; i < counted->size(); i += step) keys.push_back((*counted)[i]);
  return keys;
}

std::string key_too_long(const ArgumentLimits& limits) {
  return fmt::format("ERR key exceeds maximum allowed size ({} bytes)", limits.key_bytes_max);
}

bool within_limits(const CommandSpec& spec, Args args, const ArgumentLimits& limits,
                   resp::ReplyWriter& reply) {
  if ((spec.flags & kFlagWrite) == 0 && !std::holds_alternative<Write>(spec.handler)) return true;
  const uint64_t arguments_max = size_limits(limits.feature_level).arguments_max;
  if (args.size() > arguments_max) {
    reply.error(fmt::format(
        "ERR a write may have at most {} arguments, because all other writes wait for it: write in "
        "portions",
        arguments_max));
    return false;
  }
  const size_t longest = std::ranges::max(args, {}, &std::string_view::size).size();
  if (longest > limits.key_bytes_max) {
    for (std::string_view key : keys_of(spec, args)) {
      if (shown_key(key).size() <= limits.key_bytes_max) continue;
      reply.error(key_too_long(limits));
      return false;
    }
  }
  if (longest <= limits.value_bytes_max + spec.value_frame_bytes) return true;
  reply.error(
      fmt::format("ERR value exceeds maximum allowed size ({} bytes)", limits.value_bytes_max));
  return false;
}

bool admissible(const CommandSpec& spec, Args args, const ArgumentLimits& limits,
                resp::ReplyWriter& reply) {
  return within_limits(spec, args, limits, reply) &&
         (spec.check == nullptr || spec.check(args, reply));
}

}  // namespace kvorum::command
