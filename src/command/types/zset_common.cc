#include "command/types/zset_common.h"

#include <cmath>

namespace kvorum::command {

using storage::Record;

std::optional<SortedSet> find_sorted_set(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(key);
  if (!check_type(record, ValueType::kZset, reply)) return std::nullopt;
  return std::optional<SortedSet>(std::in_place, keys, record ? record->value : std::string_view());
}

std::optional<SortedSetEdit> open_sorted_set(Keyspace& keys, std::string_view key,
                                             ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(key);
  if (!check_type(record, ValueType::kZset, reply)) return std::nullopt;
  return std::optional<SortedSetEdit>(std::in_place, keys, key, record);
}

void add_elements(Keyspace& keys, std::string_view key, const AddOptions& options,
                  std::span<const ScoredMember> elements, ReplyWriter& reply) {
  std::optional<SortedSetEdit> set = open_sorted_set(keys, key, reply);
  if (!set) return;
  int64_t added = 0;
  int64_t updated = 0;
  std::optional<double> result;
  for (const auto& [score, member] : elements) {
    const std::optional<double> old = set->find(member);
    if (old ? options.only_new : options.only_old) continue;
    const double wanted = old && options.increment ? *old + score : score;
    if (std::isnan(wanted)) return reply.error("ERR resulting score is not a number (NaN)");
    if (old && options.only_greater && wanted <= *old) continue;
    if (old && options.only_less && wanted >= *old) continue;
    result = wanted;
    if (old && wanted == *old) continue;
    set->set(member, wanted, old, options.increment ? events::kZIncr : events::kZAdd);
    ++(old ? updated : added);
  }
  set->finish();
  if (options.increment) return result ? reply.real(*result) : reply.null();
  reply.integer(options.count_changes ? added + updated : added);
}

void store_elements(Keyspace& keys, std::string_view key, const ElementSource& elements,
                    BulkChange& change, const EventKind& event, ReplyWriter& reply) {
  if (!change.allowed(reply)) return;
  if (change.limited()) {
    elements([&change](std::string_view member, double) { return change.count(member); });
    if (!change.allowed(reply)) return;
  }
  SortedSet set(keys, {});
  elements([&](std::string_view member, double score) {
    set.fill(member, score);
    return !keys.failed();
  });
  if (keys.failed()) return;
  set.finish_filling();
  const Keyspace::Old old = keys.open_header(key);
  if (set.count() > 0) {
    keys.put(key, old, set.stored(), {.type = ValueType::kZset, .event = event});
  } else if (old) {
    keys.remove(key, *old, events::kDel);
  }
  reply.integer(static_cast<int64_t>(set.count()));
}

ElementArray::ElementArray(ReplyWriter& reply, bool with_scores)
    : ElementArray(reply, !with_scores                                 ? Shape::kMembers
                          : reply.protocol() == resp::Protocol::kResp2 ? Shape::kFlat
                                                                       : Shape::kPairs) {}

bool ElementArray::add(std::string_view member, double score) {
  ReplyWriter& writer = elements_.add();
  if (shape_ == Shape::kPairs) writer.array(2);
  writer.bulk(member);
  if (shape_ != Shape::kMembers) {
    (shape_ == Shape::kPairs ? writer : elements_.add()).real(score);
  }
  return !writer.incomplete();
}

}  // namespace kvorum::command
