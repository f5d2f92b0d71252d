#include "command/types/zset_range.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "command/parse.h"
#include "state/collection/sort_key.h"

namespace kvorum::command {
namespace {

struct ScoreLimit {
  double score = 0;
  bool exclusive = false;
};

// As in Redis, this accepts whatever strtod does, even an empty text.
std::optional<ScoreLimit> parse_score_limit(std::string_view text) {
  const bool exclusive = text.starts_with('(');
  if (const std::optional<double> usual = parse_double(text.substr(exclusive ? 1 : 0))) {
    return ScoreLimit{*usual, exclusive};
  }
  const std::string number(text.substr(exclusive ? 1 : 0));
  char* end = nullptr;
  const double score = std::strtod(number.c_str(), &end);
  if (*end != '\0' || std::isnan(score)) return std::nullopt;
  return ScoreLimit{score, exclusive};
}

std::optional<SortedRange> parse_scores(std::string_view min_text, std::string_view max_text) {
  const std::optional<ScoreLimit> min = parse_score_limit(min_text);
  const std::optional<ScoreLimit> max = parse_score_limit(max_text);
  if (!min || !max) return std::nullopt;
  return SortedRange{.begin = min->exclusive ? sort_key_after(min->score) : sort_key(min->score),
                     .end = max->exclusive ? sort_key(max->score) : sort_key_after(max->score)};
}

SortedRange rank_range(int64_t start, int64_t stop, uint64_t count, bool reverse) {
  const auto size = static_cast<int64_t>(count);
  if (start < 0) start = std::max<int64_t>(start + size, 0);
  if (stop < 0) stop += size;
  stop = std::min(stop, size - 1);
  if (start > stop) return {.limit = 0};
  return {.reverse = reverse,
          .offset = static_cast<uint64_t>(start),
          .limit = static_cast<uint64_t>(stop - start) + 1};
}

bool take_range_option(std::string_view word, const RangeDialect& dialect, RangeCall& call,
                       RangeBy& by) {
  if (dialect.with_scores && is_word(word, "withscores")) {
    call.with_scores = true;
  } else if (!dialect.reverse && !call.reverse && is_word(word, "rev")) {
    call.reverse = true;
  } else if (!dialect.by && by == RangeBy::kRank && is_word(word, "bylex")) {
    by = RangeBy::kLex;
  } else if (!dialect.by && by == RangeBy::kRank && is_word(word, "byscore")) {
    by = RangeBy::kScore;
  } else {
    return false;
  }
  return true;
}

bool check_range_options(const RangeCall& call, RangeBy by, ReplyWriter& reply) {
  if (call.limit != -1 && by == RangeBy::kRank) {
    reply.error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    return false;
  }
  if (call.with_scores && by == RangeBy::kLex) {
    reply.error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    return false;
  }
  return true;
}

}  // namespace

std::optional<RangeLimits> RangeLimits::parse(RangeBy by, std::string_view first,
                                              std::string_view last, ReplyWriter& reply) {
  RangeLimits limits;
  limits.by_ = by;
  if (by == RangeBy::kRank) {
    const std::optional<int64_t> start = parse_integer(first, reply);
    const std::optional<int64_t> stop = start ? parse_integer(last, reply) : std::nullopt;
    if (!stop) return std::nullopt;
    limits.start_ = *start;
    limits.stop_ = *stop;
  } else if (by == RangeBy::kScore) {
    const std::optional<SortedRange> scores = parse_scores(first, last);
    if (!scores) return refuse_call("ERR min or max is not a float", reply);
    limits.scores_ = *scores;
  } else {
    limits.names_ = {first, last};
    if (!limits.names_.is_valid()) {
      return refuse_call("ERR min or max not valid string range item", reply);
    }
  }
  return limits;
}

SortedRange RangeLimits::in(SortedSet& set, bool reverse) const {
  if (by_ == RangeBy::kRank) return rank_range(start_, stop_, set.count(), reverse);
  if (by_ == RangeBy::kLex) return names_.in(set, reverse);
  SortedRange range = scores_;
  range.reverse = reverse;
  return range;
}

SortedRange RangeLimits::to_remove_from(SortedSet& set) const {
  return by_ == RangeBy::kLex ? names_.to_remove_from(set) : in(set);
}

SortedRange RangeCall::in(SortedSet& set) const {
  SortedRange range = limits.in(set, reverse);
  if (offset < 0) return {.limit = 0};
  range.offset += static_cast<uint64_t>(offset);
  if (limit >= 0) range.limit = std::min(range.limit, static_cast<uint64_t>(limit));
  return range;
}

std::optional<RangeCall> parse_range(Args args, const RangeDialect& dialect, ReplyWriter& reply) {
  RangeCall call;
  RangeBy by = dialect.by.value_or(RangeBy::kRank);
  call.reverse = dialect.reverse.value_or(false);
  for (size_t i = dialect.key_at + 3; i < args.size(); ++i) {
    if (is_word(args[i], "limit") && i + 2 < args.size()) {
      const std::optional<int64_t> offset = parse_integer(args[i + 1], reply);
      const std::optional<int64_t> limit = offset ? parse_integer(args[i + 2], reply) : offset;
      if (!limit) return std::nullopt;
      call.offset = *offset;
      call.limit = *limit;
      i += 2;
    } else if (!take_range_option(args[i], dialect, call, by)) {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  if (!check_range_options(call, by, reply)) return std::nullopt;
  if (by == RangeBy::kRank) call.offset = 0;  // of `LIMIT n -1`, which is no limit
  // A reversed range begins with its highest element, except that ranks count from there.
  const bool swapped = call.reverse && by != RangeBy::kRank;
  const std::string_view first = args[dialect.key_at + (swapped ? 2 : 1)];
  const std::string_view last = args[dialect.key_at + (swapped ? 1 : 2)];
  const std::optional<RangeLimits> limits = RangeLimits::parse(by, first, last, reply);
  if (!limits) return std::nullopt;
  call.limits = *limits;
  return call;
}

}  // namespace kvorum::command
