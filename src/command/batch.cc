#include "command/batch.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/check.h"
#include "state/database.h"

namespace kvorum::command {

namespace {

constexpr uint8_t kKindCommand = 0;
constexpr uint8_t kKindTransaction = 1;
constexpr uint8_t kKindExpireDue = 2;
constexpr uint8_t kKindNothing = 3;
constexpr uint8_t kKindHistoryPolicy = 4;
constexpr uint8_t kKindCheck = 5;
constexpr uint8_t kWorkMark = 6;
constexpr uint8_t kPermissionsMark = 7;
constexpr uint8_t kChainMark = 8;
constexpr uint8_t kAuthorMark = 9;
constexpr uint8_t kKindGrace = 10;
constexpr uint8_t kUsersMark = 11;
constexpr uint8_t kCallerMark = 12;
constexpr uint8_t kKindSpaceBudget = 13;
constexpr uint8_t kKindTransactionSince = 14;

constexpr std::array kWorkFields = {&WorkLimits::bulk_rows_max,    &WorkLimits::script_steps_max,
                                    &WorkLimits::script_bytes_max, &WorkLimits::key_bytes_max,
                                    &WorkLimits::databases,        &WorkLimits::returned_bytes_max};

template <class Strings>
void write_args(ByteWriter& writer, const Strings& args) {
  writer.varint(args.size());
  for (const auto& arg : args) writer.string(arg);
}

// If the item is of this kind already, it keeps its memory.
template <class Kind>
Kind& reused_as(BatchItem& item) {
  auto* const same = std::get_if<Kind>(&item);
  return same != nullptr ? *same : item.emplace<Kind>();
}

}  // namespace

void identify(std::string& data, const BatchIdentity& identity) {
  CHECK(!data.empty() && (data[0] & 1) == 0, "a batch gets one identity");
  data[0] = static_cast<char>(data[0] | 1);
  char bytes[kIdentityBytes];
  put_u64_le(bytes, identity.node.value());
  put_u64_le(bytes + 8, identity.incarnation);
  put_u64_le(bytes + 16, identity.sequence);
  data.append(bytes, sizeof(bytes));
}

void take_identity(std::string& data) {
  CHECK(data.size() > kIdentityBytes && (data[0] & 1) == 1);
  data[0] = static_cast<char>(data[0] & ~1);
  data.resize(data.size() - kIdentityBytes);
}

std::optional<BatchIdentity> identity_of(std::string_view data) {
  if (data.size() <= kIdentityBytes || (data[0] & 1) == 0) return std::nullopt;
  const char* bytes = data.data() + data.size() - kIdentityBytes;
  return BatchIdentity{raft::NodeId(get_u64_le(bytes)), get_u64_le(bytes + 8),
                       get_u64_le(bytes + 16)};
}

// Every version executes an expire-due item that may remove no keys.
void withdraw_items(std::string& data, const std::set<size_t>& items) {
  BatchReader reader(data);
  BatchItem passed;
  std::string result;
  size_t copied = 0;
  size_t next = 0;
  for (const size_t item : items) {
    size_t begin = 0;
    for (; next <= item; ++next) {
      begin = data.size() - reader.bytes_left();
      CHECK(reader.next(passed), "the batch has no item {}", item);
    }
    result.append(data, copied, begin - copied).append({static_cast<char>(kKindExpireDue), '\0'});
    copied = data.size() - reader.bytes_left();
  }
  data = std::move(result.append(data, copied));
}

void BatchBuilder::restrict_scripts(std::string_view permissions) {
  if (permissions.empty()) return;
  ByteWriter writer(body_);
  writer.u8(kPermissionsMark);
  writer.string(permissions);
}

void BatchBuilder::sign(std::string_view author) {
  if (author.empty()) return;
  ByteWriter writer(body_);
  writer.u8(kAuthorMark);
  writer.string(author);
}

void BatchBuilder::chain(uint64_t number) {
  ByteWriter writer(body_);
  writer.u8(kChainMark);
  writer.varint(number);
}

void BatchBuilder::name_caller(std::string_view caller) {
  if (caller.empty() || !users_version_) return;
  ByteWriter writer(body_);
  writer.u8(kCallerMark);
  writer.string(caller);
}

ByteWriter BatchBuilder::begin_item(uint8_t kind) {
  ++items_;
  ByteWriter(body_).u8(kind);
  return ByteWriter(body_);
}

void BatchBuilder::add(Args args) {
  changes_users_ |= !args.empty() && args[0] == "users";
  ByteWriter writer = begin_item(kKindCommand);
  write_args(writer, args);
  has_marker_ |= std::ranges::any_of(args, is_qualified);
}

void BatchBuilder::add_transaction(std::span<const Watched> watches,
                                   std::span<const std::vector<std::string>> commands) {
  const bool has_since =
      std::ranges::any_of(watches, [](const Watched& each) { return each.since.has_value(); });
  ByteWriter writer = begin_item(has_since ? kKindTransactionSince : kKindTransaction);
  writer.varint(watches.size());
  for (const Watched& watched : watches) {
    has_marker_ |= is_qualified(watched.key);
    writer.string(watched.key);
    writer.varint(watched.modified.revision);
    writer.varint(watched.modified.change);
    if (has_since) writer.varint(watched.since ? *watched.since + 1 : 0);
  }
  writer.varint(commands.size());
  for (const std::vector<std::string>& args : commands) {
    write_args(writer, args);
    has_marker_ |= std::ranges::any_of(args, is_qualified);
  }
}

void BatchBuilder::add_expire_due(uint64_t most) {
  begin_item(kKindExpireDue).varint(most);
}

void BatchBuilder::add_check(std::string_view from, uint64_t bytes_max) {
  ByteWriter writer = begin_item(kKindCheck);
  writer.string(from);
  writer.varint(bytes_max);
}

void BatchBuilder::add_history_policy(uint64_t max_bytes, uint64_t max_age_ms) {
  ByteWriter writer = begin_item(kKindHistoryPolicy);
  writer.varint(max_bytes);
  writer.varint(max_age_ms);
}

void BatchBuilder::add_grace(std::string_view prefix, uint32_t milliseconds) {
  ByteWriter writer = begin_item(kKindGrace);
  writer.string(prefix);
  writer.varint(milliseconds);
}

void BatchBuilder::add_space_budget(uint64_t limit, uint64_t spare) {
  ByteWriter writer = begin_item(kKindSpaceBudget);
  writer.varint(limit);
  writer.varint(spare);
}

std::optional<BatchCheck> check_of(std::string_view data) {
  ByteReader reader(data);
  reader.varint();
  if (reader.varint() != 1 || reader.u8() != kKindCheck) return std::nullopt;
  BatchCheck check{reader.string(), reader.varint()};
  return reader.ok() ? std::optional(check) : std::nullopt;
}

std::string BatchBuilder::take() {
  std::string data;
  data.reserve(body_.size() + 64 + kIdentityBytes);
  ByteWriter writer(data);
  writer.varint(value_bytes_max_ * 2);
  writer.varint(items_);
  if (items_ > 0 && work_limits_ != WorkLimits{}) {
    writer.u8(kWorkMark);
    // Older members cannot read the last fields.
    size_t count = kWorkFields.size();
    if (work_limits_.returned_bytes_max == 0)
      count -= work_limits_.databases == kLowDatabases ? 2 : 1;
    writer.varint(count);
    for (size_t i = 0; i < count; ++i) writer.varint(work_limits_.*kWorkFields[i]);
  } else if (has_marker_ && tells_key_form_) {
    writer.u8(kWorkMark);
    writer.varint(0);
  }
  if (items_ > 0 && users_version_) {
    writer.u8(kUsersMark);
    writer.varint(*users_version_ * 2 + (changes_users_ ? 1 : 0));
  }
  writer.raw(body_);
  body_.clear();
  items_ = 0;
  has_marker_ = changes_users_ = false;
  return data;
}

BatchReader::BatchReader(std::string_view data) : reader_(data) {
  const uint64_t limit = reader_.varint();
  value_bytes_max_ = limit / 2;
  identified_ = (limit & 1) != 0;
  items_ = reader_.varint();
  left_ = items_;
  ok_ = read_work_limits();
  read_users_version();
  ok_ &= reader_.ok();
}

bool BatchReader::read_work_limits() {
  if (items_ == 0 || !reader_.rest().starts_with(static_cast<char>(kWorkMark))) return true;
  has_work_ = true;
  reader_.u8();
  const uint64_t count = reader_.varint();
  if (count > kWorkFields.size()) return false;
  for (size_t i = 0; i < count; ++i) work_limits_.*kWorkFields[i] = reader_.varint();
  return true;
}

void BatchReader::read_users_version() {
  if (items_ == 0 || !reader_.rest().starts_with(static_cast<char>(kUsersMark))) return;
  reader_.u8();
  const uint64_t number = reader_.varint();
  users_version_ = number / 2;
  changes_users_ = number % 2 == 1;
}

uint8_t BatchReader::read_marks() {
  uint8_t next = reader_.u8();
  const auto bytes_after = [&](uint8_t mark) {
    if (next != mark) return std::string_view();
    const std::string_view bytes = reader_.string();
    next = reader_.u8();
    return bytes;
  };
  permissions_ = bytes_after(kPermissionsMark);
  author_ = bytes_after(kAuthorMark);
  chain_ = 0;
  if (next == kChainMark) {
    chain_ = reader_.varint();
    next = reader_.u8();
  }
  caller_ = bytes_after(kCallerMark);
  return next;
}

bool BatchReader::next(BatchItem& item) {
  if (!ok_) return false;
  if (left_ == 0) {
    ok_ = reader_.ok() && reader_.rest().size() == (identified_ ? kIdentityBytes : 0);
    return false;
  }
  --left_;
  switch (read_marks()) {
    case kKindCommand:
      ok_ = read_args(reused_as<BatchCommand>(item).args);
      break;
    case kKindTransaction:
      ok_ = read_transaction(reused_as<BatchTransaction>(item), false);
      break;
    case kKindTransactionSince:
      ok_ = read_transaction(reused_as<BatchTransaction>(item), true);
      break;
    case kKindExpireDue:
      item.emplace<BatchExpireDue>().most = reader_.varint();
      break;
    case kKindNothing:
      item.emplace<BatchNothing>();
      break;
    case kKindCheck:
      item = BatchCheck{reader_.string(), reader_.varint()};
      break;
    case kKindHistoryPolicy:
      item = BatchHistoryPolicy{reader_.varint(), reader_.varint()};
      break;
    case kKindGrace:
      item = BatchGrace{reader_.string(), static_cast<uint32_t>(reader_.varint())};
      break;
    case kKindSpaceBudget:
      item = BatchSpaceBudget{reader_.varint(), reader_.varint()};
      break;
    default:
      ok_ = false;
  }
  ok_ &= reader_.ok();
  return ok_;
}

bool BatchReader::read_args(std::vector<std::string_view>& args) {
  args.clear();
  const uint64_t count = reader_.varint();
  if (count == 0 || !fits(count)) return false;
  for (uint64_t i = 0; i < count; ++i) args.push_back(reader_.string());
  return reader_.ok();
}

// Reuses the memory that `transaction` has.
bool BatchReader::read_transaction(BatchTransaction& transaction, bool has_since) {
  transaction.watches.clear();
  const uint64_t watches = reader_.varint();
  if (!fits(watches)) return false;
  for (uint64_t i = 0; i < watches; ++i) {
    std::string_view key = reader_.string();
    EventId modified;
    modified.revision = reader_.varint();
    const uint64_t change = reader_.varint();
    const uint64_t since = has_since ? reader_.varint() : 0;
    if (!reader_.ok() || change > std::numeric_limits<uint32_t>::max()) return false;
    modified.change = static_cast<uint32_t>(change);
    transaction.watches.push_back(
        {key, modified, since == 0 ? std::nullopt : std::optional(since - 1)});
  }
  const uint64_t commands = reader_.varint();
  if (!fits(commands)) return false;
  for (uint64_t i = 0; i < commands; ++i) {
    if (i == transaction.commands.size()) transaction.commands.emplace_back();
    if (!read_args(transaction.commands[i])) return false;
  }
  transaction.commands.resize(commands);
  return reader_.ok();
}

}  // namespace kvorum::command
