// The options that make databases caches, and what Redis' names for them do besides.

#include <fmt/format.h>

#include <algorithm>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/redis_reading.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

constexpr int64_t kBudgetBytesMin = 64 * kMiB;
constexpr int64_t kDatabaseNumberMax = 65'535;

// Version 1.0 accepts this name and evicts nothing, so it does not confirm the policy.
Status read_redis_policy(RedisReading& reading, const Directive& directive) {
  return reading.parse(directive, directive.text()).map([&reading] {
    reading.config.given.cache_policy = false;
  });
}

// At a start it is the memory budget too.
Status read_maxmemory(RedisReading& reading, const Directive& directive) {
  if (Status parsed = reading.parse(directive, directive.text()); !parsed) return parsed;
  Config& config = reading.config;
  const auto wanted = static_cast<int64_t>(config.cache.max_bytes);
  const int64_t high = find_path("storage.cache_bytes")->value.high;
  const int64_t budget = wanted == 0 ? 0 : std::clamp(wanted, kBudgetBytesMin, high);
  config.storage.cache_bytes = static_cast<uint64_t>(budget);
  if (budget == wanted) return ok();
  reading.warnings.push_back(
      fmt::format("the memory budget is {} instead of maxmemory {}: the nearest possible budget",
                  format_bytes(config.storage.cache_bytes), directive.text()));
  return ok();
}

Value policy_value() {
  std::vector<std::pair<std::string, int64_t>> names;
  for (const std::string_view name : kEvictionPolicyNames) {
    names.emplace_back(name, std::ssize(names));
  }
  return noted(FIELD(given.cache_policy), choice(FIELD(cache.policy), names));
}

// "1:allkeys-lru:512mb", or "0:noeviction".
std::optional<DatabaseLimit> parse_database_limit(std::string text) {
  std::ranges::replace(text, ':', ' ');
  const std::vector<std::string> parts = split_words(lower_case(text));
  if (parts.size() < 2 || parts.size() > 3) return std::nullopt;
  const int64_t database = parse_integer(parts[0]).value_or(-1);
  const auto* const name = std::ranges::find(kEvictionPolicyNames, parts[1]);
  const int64_t bytes = parts.size() == 3 ? parse_bytes(parts[2]).value_or(-1) : 0;
  if (database < 0 || database > kDatabaseNumberMax || name == kEvictionPolicyNames.end() ||
      bytes < 0) {
    return std::nullopt;
  }
  const auto policy = static_cast<EvictionPolicy>(name - kEvictionPolicyNames.begin());
  // A policy needs a limit, if only 0. A limit without a policy would not hold.
  if (policy == EvictionPolicy::kNone ? bytes != 0 : parts.size() == 2) return std::nullopt;
  return DatabaseLimit{static_cast<uint32_t>(database), {policy, static_cast<uint64_t>(bytes)}};
}

std::vector<std::string> database_limit_words(const Config& config) {
  std::vector<std::string> words;
  for (const auto& [database, limit] : config.cache.databases) {
    words.push_back(fmt::format("{}:{}", database, policy_name(limit.policy)));
    if (limit.policy != EvictionPolicy::kNone) words.back() += ":" + format_bytes(limit.max_bytes);
  }
  return words;
}

MaybeError parse_database_limits(Config& config, std::string_view text) {
  std::vector<DatabaseLimit> all;
  for (const std::string& word : split_words(text)) {
    const std::optional<DatabaseLimit> own = parse_database_limit(word);
    if (!own || std::ranges::count(all, own->database, &DatabaseLimit::database) > 0) {
      const std::string expected =
          "entries such as 1:allkeys-lru:512mb or 0:noeviction, one for each database";
      return ValueError{expected, "argument must be " + expected};
    }
    all.push_back(*own);
  }
  std::ranges::sort(all, {}, &DatabaseLimit::database);
  config.cache.databases = std::move(all);
  return std::nullopt;
}

}  // namespace

void add_cache(Rows& rows) {
  constexpr int64_t kCounterOptionMax = std::numeric_limits<int32_t>::max();
  rows.push_back(
      {"cache.policy", "maxmemory-policy", "", kAtRunTime,
       cluster_setting("maxmemory-policy", policy_value()),
       "Which keys are evicted when the data reach cache.max_bytes. The policies are those of "
       "Redis, such as allkeys-lru or volatile-ttl. It applies to the whole cluster, in all "
       "databases that cache.databases does not list."});
  rows.back().read_directive = read_redis_policy;
  rows.push_back(
      {"cache.max_bytes", "maxmemory", "", kAtRunTime,
       cluster_setting("maxmemory", bytes(FIELD(cache.max_bytes), 0, kIntMax)),
       "Size of the data at which cache.policy evicts keys. It may exceed the memory. 0 means no "
       "limit. As maxmemory at a start, it also sets storage.cache_bytes."});
  rows.back().read_directive = read_maxmemory;
  rows.push_back(
      {"cache.databases", "cache.databases", "", kAtRunTime,
       cluster_setting("cache.databases", list(database_limit_words, parse_database_limits)),
       "Databases that have an eviction policy and a limit of their own. 1:allkeys-lru:512mb makes "
       "database 1 a cache, and 0:noeviction exempts database 0 from cache.policy. The list "
       "applies to the whole cluster. If it is empty, cache.policy applies to all databases."});
  rows.push_back({"cache.samples", "maxmemory-samples", "", kAtRunTime,
                  number(FIELD(cache.samples), 1, 64),
                  "Number of keys that the leader compares for each key that it evicts. More "
                  "samples give a better choice, and take more time."});
  rows.push_back({"cache.lfu_log_factor", "lfu-log-factor", "", kAtRunTime,
                  number(FIELD(cache.lfu_log_factor), 0, kCounterOptionMax),
                  "How slowly the access counter of the LFU policies grows. With 10, it reaches "
                  "its maximum of 255 after about a million uses."});
  rows.push_back({"cache.lfu_decay_minutes", "lfu-decay-time", "", kAtRunTime,
                  number(FIELD(cache.lfu_decay_minutes), 0, kCounterOptionMax),
                  "Minutes after which the access counter of the LFU policies drops by one. 0 "
                  "means that it never drops."});
}

}  // namespace kvorum::config
