#include "command/keys/dumped_types.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "command/families.h"
#include "command/keys/dump.h"
#include "command/keys/dumped_stream.h"
#include "command/strings/string_access.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"

namespace kvorum::command {

namespace {

// The allowance may end the walk long before the last of so many elements.
size_t elements_to_reserve(uint64_t count) {
  constexpr uint64_t kReservedMax = 1 << 16;
  return std::min(count, kReservedMax);
}

std::optional<rdb::Value> load_string(Keyspace&, std::string_view stored,
                                      DumpAllowance& allowance) {
  return allowance.take(stored.size()) ? rdb::String(stored) : rdb::String();
}

std::string store_string(Keyspace&, ParsedDump& value) {
  return std::get<rdb::String>(std::move(value.last_part()));
}

// Until the transaction fails.
template <class Type, class Store>
void store_parts(Keyspace& keys, const ParsedDump& value, const Store& store) {
  value.for_each_part([&](const rdb::Value& part) {
    store(std::get<Type>(part));
    return !keys.failed();
  });
}

std::optional<rdb::Value> load_list(Keyspace& keys, std::string_view stored,
                                    DumpAllowance& allowance) {
  rdb::List dumped;
  List(keys, stored).for_each(0, [&](uint64_t, std::string_view element) {
    if (!allowance.take(element.size())) return false;
    dumped.elements.emplace_back(element);
    return true;
  });
  return dumped;
}

std::string store_list(Keyspace& keys, ParsedDump& value) {
  List list(keys, {});
  store_parts<rdb::List>(keys, value, [&list](const rdb::List& part) {
    for (const std::string& element : part.elements) list.add(Side::kRight, element);
  });
  return list.stored();
}

std::optional<rdb::Value> load_set(Keyspace& keys, std::string_view stored,
                                   DumpAllowance& allowance) {
  rdb::Set dumped;
  Elements set(keys, stored, Elements::Kind::kSet);
  dumped.members.reserve(elements_to_reserve(set.count()));
  set.for_each_in_order([&](std::string_view member, std::string_view) {
    if (!allowance.take(member.size())) return false;
    dumped.members.emplace_back(member);
    return true;
  });
  return dumped;
}

std::string store_set(Keyspace& keys, ParsedDump& value) {
  Elements set(keys, {}, Elements::Kind::kSet);
  store_parts<rdb::Set>(keys, value, [&set](const rdb::Set& part) {
    for (const std::string& member : part.members) set.add_later(member, {});
  });
  set.flush();
  return set.stored();
}

std::optional<rdb::Value> load_hash(Keyspace& keys, std::string_view stored,
                                    DumpAllowance& allowance) {
  rdb::Hash dumped;
  Hash hash(keys, stored);
  dumped.fields.reserve(elements_to_reserve(hash.count()));
  hash.for_each([&](std::string_view name, const HashField& field) {
    if (!allowance.take(name.size() + field.value.size())) return false;
    dumped.fields.push_back({std::string(name), std::string(field.value), field.deadline});
    return true;
  });
  if (dumped.fields.empty()) return std::nullopt;
  return dumped;
}

std::string store_hash(Keyspace& keys, ParsedDump& value) {
  Elements hash(keys, {});
  store_parts<rdb::Hash>(keys, value,
                         [&hash](const rdb::Hash& part) { fill_hash(hash, part.fields); });
  return hash.stored();
}

std::optional<rdb::Value> load_sorted_set(Keyspace& keys, std::string_view stored,
                                          DumpAllowance& allowance) {
  rdb::SortedSet dumped;
  SortedSet set(keys, stored);
  dumped.members.reserve(elements_to_reserve(set.count()));
  set.for_each({}, [&](std::string_view member, double score) {
    if (!allowance.take(member.size() + sizeof(score))) return false;
    dumped.members.push_back({score, std::string(member)});
    return true;
  });
  return dumped;
}

std::string store_sorted_set(Keyspace& keys, ParsedDump& value) {
  SortedSet set(keys, {});
  store_parts<rdb::SortedSet>(keys, value, [&set](const rdb::SortedSet& part) {
    for (const rdb::Scored& scored : part.members) set.fill(scored.member, scored.score);
  });
  set.finish_filling();
  return set.stored();
}

std::string store_stream(Keyspace& keys, ParsedDump& value) {
  StreamWriter stream(keys, {});
  store_parts<rdb::Stream>(keys, value,
                           [&stream](const rdb::Stream& part) { put_entries(stream, part); });
  put_ids_and_groups(stream, std::get<rdb::Stream>(value.last_part()), keys.feature_level());
  return stream.stored();
}

std::optional<std::string> dump_chunks(Keyspace& keys, const storage::Record& stored,
                                       resp::ReplyWriter& reply) {
  const StringValue value(keys.view(), stored);
  pay_for_chunks(keys, value);
  if (!DumpAllowance(keys, reply).take(value.size()) || reply.incomplete()) return std::nullopt;
  rdb::Value whole = rdb::String();
  value.append_to(std::get<rdb::String>(whole));
  return encode_dump(whole, keys.feature_level());
}

// In the order of the alternatives of rdb::Value.
constexpr DumpedType kDumpedTypes[] = {
    {ValueType::kString, load_string, store_string},
    {ValueType::kList, load_list, store_list},
    {ValueType::kSet, load_set, store_set},
    {ValueType::kHash, load_hash, store_hash},
    {ValueType::kZset, load_sorted_set, store_sorted_set},
    {ValueType::kStream, load_stream, store_stream},
};
static_assert(std::size(kDumpedTypes) == std::variant_size_v<rdb::Value>);

}  // namespace

DumpAllowance::DumpAllowance(Keyspace& keys, resp::ReplyWriter& reply)
    : keys_(keys),
      reply_(reply),
      bytes_left_(reply.buffer_bytes_max() -
                  std::min(reply.buffer().size(), reply.buffer_bytes_max())) {}

bool DumpAllowance::take(size_t bytes) {
  constexpr size_t kElementOverhead = 8;
  if (!spend_elements(keys_, 1, reply_)) return false;
  if (bytes_left_ < kElementOverhead || bytes_left_ - kElementOverhead < bytes) {
    reply_.leave_out();
    return false;
  }
  bytes_left_ -= kElementOverhead + bytes;
  return true;
}

const DumpedType& dumped_type(const rdb::Value& value) {
  return kDumpedTypes[value.index()];
}

std::optional<std::string> dump(Keyspace& keys, const storage::Record& record,
                                resp::ReplyWriter& reply) {
  if (record.header.type == storage::kChunkedString) return dump_chunks(keys, record, reply);
  const auto* const type = std::ranges::find(kDumpedTypes, record.header.type, &DumpedType::type);
  CHECK(type != std::end(kDumpedTypes), "a type that cannot be dumped");
  DumpAllowance allowance(keys, reply);
  const std::optional<rdb::Value> value = type->load(keys, record.value, allowance);
  if (!value || reply.incomplete()) return std::nullopt;
  return encode_dump(*value, keys.feature_level());
}

}  // namespace kvorum::command
