#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

#include "command/types/arguments.h"
#include "command/types/zset_common.h"
#include "state/collection/merge.h"
#include "state/collection/sort_key.h"

namespace kvorum::command {

namespace {

// The keys of a call, in the order in which their scores are combined.
struct ScoredSource {
  uint32_t set = 0;  // its number in the CombinedSets
  double weight = 1;
};
using ScoredSources = std::vector<ScoredSource>;

double number_or_zero(double score) {
  return std::isnan(score) ? 0 : score;
}

// How the scores of a member in several sources become one.
using Aggregate = double (*)(double score, double next);

double aggregate_sum(double score, double next) {
  return number_or_zero(score + next);
}
double aggregate_min(double score, double next) {
  return next < score ? next : score;
}
double aggregate_max(double score, double next) {
  return next > score ? next : score;
}

enum class Combine : uint8_t { kUnion, kInter, kDiff };

// What is fixed by the name of a command.
struct CombineDialect {
  std::string_view name;
  Combine operation = Combine::kUnion;
  size_t count_at = 1;      // the argument with the number of keys
  bool only_count = false;  // ZINTERCARD
};

struct CombineOptions {
  Aggregate aggregate = aggregate_sum;
  bool counts = false;  // AGGREGATE COUNT: the sum, with all scores taken as 1
  bool with_scores = false;
  uint64_t limit = std::numeric_limits<uint64_t>::max();
};

// The keys that a command combines. nullopt: an error reply was written.
std::optional<Args> parse_combined_keys(Args args, const CombineDialect& dialect,
                                        ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(args[dialect.count_at], reply);
  if (!count) return std::nullopt;
  if (*count < 1) {
    reply.error(fmt::format("ERR at least 1 input key is needed for '{}' command", dialect.name));
    return std::nullopt;
  }
  const Args rest = args.subspan(dialect.count_at + 1);
  if (static_cast<uint64_t>(*count) > rest.size()) return refuse_call(errors::kSyntax, reply);
  return rest.first(static_cast<size_t>(*count));
}

bool parse_weights(Args weights, ScoredSources& sources, ReplyWriter& reply) {
  for (size_t i = 0; i < sources.size(); ++i) {
    const auto weight = parse_double(weights[i], reply, "ERR weight value is not a float");
    if (!weight) return false;
    sources[i].weight = *weight;
  }
  return true;
}

std::optional<Aggregate> parse_aggregate(std::string_view text, ReplyWriter& reply) {
  if (is_word(text, "sum")) return aggregate_sum;
  if (is_word(text, "min")) return aggregate_min;
  if (is_word(text, "max")) return aggregate_max;
  return refuse_call(errors::kSyntax, reply);
}

// `options` are the arguments after the keys. Also sets the weights of the sources.
std::optional<CombineOptions> parse_combine_options(Args options, const CombineDialect& dialect,
                                                    FeatureLevel level, ScoredSources& sources,
                                                    ReplyWriter& reply) {
  CombineOptions parsed;
  const bool aggregates = dialect.operation != Combine::kDiff && !dialect.only_count;
  while (!options.empty()) {
    size_t used = 1;
    if (aggregates && options.size() > sources.size() && is_word(options[0], "weights")) {
      if (!parse_weights(options.subspan(1), sources, reply)) return std::nullopt;
      used += sources.size();
    } else if (aggregates && options.size() > 1 && is_word(options[0], "aggregate")) {
      parsed.counts = level.has_later_options() && is_word(options[1], "count");
      const auto aggregate = parse_aggregate(parsed.counts ? "sum" : options[1], reply);
      if (!aggregate) return std::nullopt;
      parsed.aggregate = *aggregate;
      used = 2;
    } else if (dialect.count_at == 1 && !dialect.only_count && is_word(options[0], "withscores")) {
      parsed.with_scores = true;
    } else if (dialect.only_count && options.size() > 1 && is_word(options[0], "limit")) {
      const auto limit = parse_at_least(options[1], 0, "ERR LIMIT can't be negative", reply);
      if (!limit) return std::nullopt;
      parsed.limit = *limit > 0 ? *limit : std::numeric_limits<uint64_t>::max();
      used = 2;
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
    options = options.subspan(used);
  }
  return parsed;
}

// The sources of one call, and how they are combined.
class Combination {
 public:
  // nullopt: an error reply was written.
  static std::optional<Combination> parse(Keyspace& keys, Args args, const CombineDialect& dialect,
                                          ReplyWriter& reply) {
    const std::optional<Args> names = parse_combined_keys(args, dialect, reply);
    if (!names) return std::nullopt;
    std::optional<Combination> parsed(std::in_place, keys, *names, dialect);
    if (!parsed->load(keys, *names, reply)) return std::nullopt;
    const auto options =
        parse_combine_options(args.subspan(dialect.count_at + 1 + names->size()), dialect,
                              keys.feature_level(), parsed->sources_, reply);
    if (!options) return std::nullopt;
    parsed->options_ = *options;
    // As in Redis, the smallest comes first. Sums of scores may depend on this order.
    if (dialect.operation != Combine::kDiff) {
      std::ranges::stable_sort(parsed->sources_, {}, [&parsed](const ScoredSource& source) {
        return parsed->sets_.count(source.set);
      });
    }
    return parsed;
  }
  Combination(Keyspace& keys, Args names, const CombineDialect& dialect)
      : operation_(dialect.operation),
        stores_(dialect.count_at > 1),
        sets_(keys, names, Elements::Kind::kHash) {}

  bool with_scores() const { return options_.with_scores; }
  // About how many elements for_each() reads.
  uint64_t elements_to_read() const {
    if (operation_ != Combine::kUnion) {
      return sets_.count(sources_[0].set) * (1 + kReadsPerLookup * (sources_.size() - 1));
    }
    uint64_t elements = 0;
    for (const ScoredSource& source : sources_) elements += sets_.count(source.set);
    return elements;
  }
  // The result, in no particular order.
  void for_each(const SortedSet::Visit& visit) {
    switch (operation_) {
      case Combine::kUnion:
        return visit_union(visit);
      case Combine::kInter:
        return visit_intersection(visit);
      case Combine::kDiff:
        return visit_difference(visit);
    }
  }
  uint64_t count() {
    uint64_t count = 0;
    for_each([&](std::string_view, double) { return ++count < options_.limit; });
    return count;
  }

 private:
  // A client may repeat a name millions of times, so each key is loaded once.
  bool load(Keyspace& keys, Args names, ReplyWriter& reply) {
    const std::vector<uint32_t> first = first_positions(names);
    sources_.resize(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      if (first[i] != i) {
        sources_[i].set = sources_[first[i]].set;
        sets_.repeat(sources_[i].set);
        continue;
      }
      const auto record =
          stores_ ? keys.open_stored(names[i], Keyspace::Miss::kTold) : keys.find_stored(names[i]);
      const bool is_set = record && record->header.type == ValueType::kSet;
      if (!is_set && !check_type(record, ValueType::kZset, reply)) return false;
      sources_[i].set = sets_.add(i, record);
    }
    return true;
  }

  // The result may not be a number.
  double weighted(size_t source, double score) const {
    return sources_[source].weight * (options_.counts ? 1 : score);
  }

  void visit_union(const SortedSet::Visit& visit) {
    // The sources of each set form a chain.
    constexpr uint32_t kEnd = UINT32_MAX;
    std::vector<uint32_t> first_source(sets_.size(), kEnd);
    std::vector<uint32_t> next_source(sources_.size());
    for (auto i = static_cast<uint32_t>(sources_.size()); i-- > 0;) {
      next_source[i] = std::exchange(first_source[sources_[i].set], i);
    }
    std::vector<std::pair<uint32_t, double>> scores;
    for_each_merged(sets_, [&](const PlacedMember& member, std::span<const Occurrence> found) {
      scores.clear();
      for (const Occurrence& each : found) {
        for (uint32_t i = first_source[each.set]; i != kEnd; i = next_source[i]) {
          scores.emplace_back(i, number_or_zero(weighted(i, each.score)));
        }
      }
      if (!std::ranges::is_sorted(scores)) std::ranges::sort(scores);
      double score = scores[0].second;
      for (size_t i = 1; i < scores.size(); ++i)
        score = options_.aggregate(score, scores[i].second);
      return visit(member.name, score);
    });
  }

  void visit_intersection(const SortedSet::Visit& visit) {
    sets_.for_each(sources_[0].set, [&](const PlacedMember& member, double first) {
      double score = number_or_zero(weighted(0, first));
      for (size_t i = 1; i < sources_.size(); ++i) {
        const std::optional<double> next = sets_.find(sources_[i].set, member);
        if (!next) return true;
        score = options_.aggregate(score, weighted(i, *next));
      }
      return visit(member.name, score);
    });
  }

  void visit_difference(const SortedSet::Visit& visit) {
    if (is_merging_faster(sets_)) {
      return for_each_merged(
          sets_, [&](const PlacedMember& member, std::span<const Occurrence> found) {
            const bool elsewhere = found.size() > 1 || found[0].set != 0 || sets_.mentions(0) > 1;
            return elsewhere || visit(member.name, found[0].score);
          });
    }
    sets_.for_each(0, [&](const PlacedMember& member, double score) {
      const bool elsewhere = std::any_of(
          sources_.begin() + 1, sources_.end(),
          [&](const ScoredSource& other) { return sets_.find(other.set, member).has_value(); });
      return elsewhere || visit(member.name, score);
    });
  }

  const Combine operation_;
  const bool stores_;
  CombinedSets sets_;
  ScoredSources sources_;
  CombineOptions options_;
};

constexpr CombineDialect kZUnion{"zunion", Combine::kUnion};
constexpr CombineDialect kZInter{"zinter", Combine::kInter};
constexpr CombineDialect kZDiff{"zdiff", Combine::kDiff};
constexpr CombineDialect kZInterCard{"zintercard", Combine::kInter, 1, true};
constexpr CombineDialect kZUnionStore{"zunionstore", Combine::kUnion, 2};
constexpr CombineDialect kZInterStore{"zinterstore", Combine::kInter, 2};
constexpr CombineDialect kZDiffStore{"zdiffstore", Combine::kDiff, 2};

void write_in_order(Combination& call, ReplyWriter& reply) {
  struct Scored {
    double score;
    size_t at;
  };
  PackedStrings members;
  std::vector<Scored> result;
  // The reply has at least these bytes.
  constexpr size_t kFrameBytes = 6;
  size_t bytes = 0;
  call.for_each([&](std::string_view member, double score) {
    bytes += member.size() + kFrameBytes;
    if (bytes <= reply.room()) result.push_back({score, members.add(member)});
    return bytes <= reply.room();
  });
  if (bytes > reply.room()) return reply.leave_out();
  std::sort(result.begin(), result.end(), [&members](const Scored& a, const Scored& b) {
    return a.score != b.score ? a.score < b.score : members.at(a.at) < members.at(b.at);
  });
  ElementArray elements(reply, call.with_scores());
  for (const Scored& element : result) {
    if (!elements.add(members.at(element.at), element.score)) break;
  }
  elements.finish();
}

template <const CombineDialect& kDialect>
void read_combined(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Combination> call = Combination::parse(keys, args, kDialect, reply);
  if (!call || !spend_elements(keys, call->elements_to_read(), reply)) return;
  if (kDialect.only_count) return reply.integer(static_cast<int64_t>(call->count()));
  write_in_order(*call, reply);
}

// Only checks the number of keys: Redis reports keys of other types before it reports other errors.
template <const CombineDialect& kDialect>
bool check_combined(Args args, ReplyWriter& reply) {
  return parse_combined_keys(args, kDialect, reply).has_value();
}

template <const CombineDialect& kDialect, const EventKind& kEvent>
void store_combined(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Combination> call = Combination::parse(keys, args, kDialect, reply);
  if (!call) return;
  constexpr uint64_t kReadsPerElement = 6;  // combining and sorting them takes longer than reading
  BulkChange change(keys, kSortedElementRows, kSortedElementBytes);
  change.read(kReadsPerElement * call->elements_to_read());
  const auto result = [&call](const SortedSet::Visit& visit) { call->for_each(visit); };
  store_elements(keys, args[1], result, change, kEvent, reply);
}

template <const CombineDialect& kDialect>
std::optional<HandledValue> handled_by_combined(Args args) {
  std::string ignored;
  ReplyWriter reply(ignored, resp::Protocol::kResp2);
  const std::optional<Args> names = parse_combined_keys(args, kDialect, reply);
  if (!names) return std::nullopt;
  HandledValue handled{.key = (*names)[0], .elements_max = SortedRange::kAll};
  if (kDialect.operation != Combine::kDiff) handled.more_keys = names->subspan(1);
  handled.only_smallest = kDialect.operation == Combine::kInter;
  return handled;
}

constexpr std::string_view kCombineOptions =
    "numkeys:integer key [key ...] [WEIGHTS weight:integer [weight:integer ...]] "
    "[AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]";
constexpr std::string_view kStoreOptions =
    "destination numkeys:integer key [key ...] [WEIGHTS weight:integer [weight:integer ...]] "
    "[AGGREGATE <SUM | MIN | MAX | COUNT>]";
constexpr std::string_view kUnionComplexity =
    "O(N+M*log(M)) where N is the number of elements in all sets, and M that of the result";
constexpr std::string_view kOtherComplexity =
    "O(N*K+M*log(M)) for K keys, where N is the size of the smallest or first set, and M that of "
    "the result";

template <const CombineDialect& kDialect>
constexpr CommandSpec combined_row(std::string_view summary, std::string_view syntax) {
  return {.name = kDialect.name,
          .arity = -3,
          .flags = kFlagReadOnly | kFlagMovableKeys,
          .key_count_at = 1,
          .group = "sorted-set",
          .since = "6.2.0",
          .complexity = kDialect.operation == Combine::kUnion ? kUnionComplexity : kOtherComplexity,
          .summary = summary,
          .syntax = syntax,
          .handler = Read{read_combined<kDialect>},
          .level = kDataTypes};
}

template <const CombineDialect& kDialect, const EventKind& kEvent>
constexpr CommandSpec stored_row(std::string_view since, std::string_view summary,
                                 std::string_view syntax) {
  return {.name = kDialect.name,
          .arity = -4,
          .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
          .keys = kOneKey,
          .key_count_at = 2,
          .key_flags = "OW update@1;RO access@2",
          .group = "sorted-set",
          .since = since,
          .complexity = kDialect.operation == Combine::kUnion ? kUnionComplexity : kOtherComplexity,
          .summary = summary,
          .syntax = syntax,
          .handler = Write{store_combined<kDialect, kEvent>, handled_by_combined<kDialect>},
          .check = check_combined<kDialect>,
          .level = kDataTypes};
}

constexpr CommandSpec kZsetCombineRows[] = {
    combined_row<kZUnion>("Gives the elements that are in any of several sorted sets",
                          kCombineOptions),
    combined_row<kZInter>("Gives the elements that are in all of several sorted sets",
                          kCombineOptions),
    combined_row<kZDiff>("Gives the elements of a sorted set that are in none of the others",
                         "numkeys:integer key [key ...] [WITHSCORES]"),
    stored_row<kZUnionStore, events::kZUnionStore>(
        "2.0.0", "Stores the elements that are in any of several sorted sets", kStoreOptions),
    stored_row<kZInterStore, events::kZInterStore>(
        "2.0.0", "Stores the elements that are in all of several sorted sets", kStoreOptions),
    stored_row<kZDiffStore, events::kZDiffStore>(
        "6.2.0", "Stores the elements of a sorted set that are in none of the others",
        "destination numkeys:integer key [key ...]"),
    {.name = "zintercard",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagMovableKeys,
     .key_count_at = 1,
     .group = "sorted-set",
     .since = "7.0.0",
     .complexity = "O(N*K) for K keys, where N is the size of the smallest set",
     .summary = "Counts the elements that are in all of several sorted sets",
     .syntax = "numkeys:integer key [key ...] [LIMIT limit:integer]",
     .handler = Read{read_combined<kZInterCard>},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> zset_combine_commands() {
  return kZsetCombineRows;
}

}  // namespace kvorum::command
