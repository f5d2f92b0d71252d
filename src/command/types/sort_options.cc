#include "command/types/sort_options.h"

#include <fmt/format.h>

#include "command/parse.h"
#include "command/strings/string_access.h"
#include "state/collection/hash.h"
#include "state/database.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {

using storage::Record;

SortPattern::SortPattern(std::string_view text) : is_element_(text == "#") {
  constexpr std::string_view kArrow = "->";
  const size_t star = text.find('*');
  if (star == std::string_view::npos) return;
  is_variable_ = true;
  before_ = text.substr(0, star);
  after_ = text.substr(star + 1);
  const size_t arrow = after_.find(kArrow);
  if (arrow == std::string_view::npos || arrow + kArrow.size() == after_.size()) return;
  field_ = after_.substr(arrow + kArrow.size());
  after_ = after_.substr(0, arrow);
}

StringValue SortPattern::find(Keyspace& keys, std::string_view element, std::string& buffer) const {
  return look_up(keys, element, buffer, Keyspace::Miss::kTold);
}

StringValue SortPattern::find_again(Keyspace& keys, std::string_view element,
                                    std::string& buffer) const {
  const UnpaidReads unpaid(keys);
  return look_up(keys, element, buffer, Keyspace::Miss::kQuiet);
}

StringValue SortPattern::look_up(Keyspace& keys, std::string_view element, std::string& buffer,
                                 Keyspace::Miss miss) const {
  storage::View& view = keys.view();
  if (is_element_) return {view, Record{{}, element}};
  if (!is_variable_) return {view, std::nullopt};
  const std::string name = fmt::format("{}{}{}", before_, element, after_);
  const std::optional<Record> record = keys.find_stored(qualify(keys.database(), name), miss);
  if (field_.empty()) {
    StringValue value(view, record && holds_string(*record) ? record : std::nullopt);
    pay_for_chunks(keys, value);
    return value;
  }
  if (!record || record->header.type != ValueType::kHash) return {view, std::nullopt};
  Hash hash(keys, record->value);
  const std::optional<HashField> field = hash.find(field_);
  if (!field) return {view, std::nullopt};
  return {view, Record{{}, buffer.assign(field->value)}};
}

std::optional<SortOptions> parse_sort(Args args, bool may_store, ReplyWriter& reply) {
  SortOptions options;
  for (size_t i = 2; i < args.size(); ++i) {
    const size_t left = args.size() - i - 1;
    if (is_word(args[i], "asc")) {
      options.descending = false;
    } else if (is_word(args[i], "desc")) {
      options.descending = true;
    } else if (is_word(args[i], "alpha")) {
      options.alphabetic = true;
    } else if (left >= 2 && is_word(args[i], "limit")) {
      const std::optional<int64_t> offset = parse_integer(args[++i], reply);
      if (!offset) return std::nullopt;
      const std::optional<int64_t> limit = parse_integer(args[++i], reply);
      if (!limit) return std::nullopt;
      options.offset = *offset;
      options.limit = *limit;
    } else if (left >= 1 && is_word(args[i], "by")) {
      options.by.emplace(args[++i]);
    } else if (left >= 1 && is_word(args[i], "get")) {
      options.get.emplace_back(args[++i]);
    } else if (left >= 1 && may_store && is_word(args[i], "store")) {
      options.store_at = args[++i];
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  return options;
}

void find_sort_keys(Args args, std::vector<std::string_view>& keys) {
  keys.push_back(args[1]);
  std::optional<std::string_view> stored_at;
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "limit")) {
      i += 2;
    } else if (is_word(args[i], "by") || is_word(args[i], "get")) {
      ++i;
    } else if (is_word(args[i], "store")) {
      stored_at = args[++i];
    }
  }
  if (stored_at) keys.push_back(*stored_at);
}

}  // namespace kvorum::command
