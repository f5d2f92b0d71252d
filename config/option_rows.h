// What the files with the rows of the options share.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/options.h"

namespace kvorum::config {

inline constexpr int64_t kMiB = 1 << 20;
inline constexpr int64_t kGiB = 1 << 30;
inline constexpr int64_t kTiB = kGiB << 10;
inline constexpr int64_t kSecondsMax = std::numeric_limits<int32_t>::max();
inline constexpr int64_t kIntMax = std::numeric_limits<int64_t>::max();
inline constexpr Change kAtStart = Change::kAtStart;
inline constexpr Change kAtRunTime = Change::kAtRunTime;

#define FIELD(member) ([](auto& config) -> decltype(auto) { return (config.member); })

using Rows = std::vector<Option>;

// For options that have one name, and that only a start can set.
inline auto start_option_adder(Rows& rows) {
  return [&rows](const char* name, Value value, const char* description) {
    rows.push_back({name, name, "", kAtStart, std::move(value), description});
  };
}

// For options that exist only in CONFIG and redis.conf.
inline Option& add_setting(Rows& rows, const std::string& name, Change change, Value value) {
  return rows.emplace_back(Option{"", name, "", change, std::move(value), ""});
}

using TextCheck = std::function<MaybeError(std::string_view)>;
// Text that CONFIG GET reads back from Config::tuning_texts. A null `check` accepts any text.
Value remembered_text(const std::string& name, const std::string& initial,
                      const TextCheck& check = nullptr);
// The same for one of `choices`, which are separated by commas and spaces.
Value remembered_choice(const std::string& name, const std::string& initial,
                        const std::string& choices);

void add_announcements(Rows& rows);
void add_audit(Rows& rows);
void check_audit(const Config& config, std::vector<std::string>& errors);
void add_cache(Rows& rows);
void add_command_log(Rows& rows);
void add_consul(Rows& rows);
void add_dns(Rows& rows);
void add_http(Rows& rows);
void add_etcd(Rows& rows);
void add_services(Rows& rows);
void add_tuning(Rows& rows);
// After the rows of Config's sections, some of which it completes.
void add_redis_settings(Rows& rows);
// After all others: it completes their rows, and ends with those that have no value.
void add_redis_options(Rows& rows);
void add_sentinel(Rows& rows);
void check_sentinel(const Config& config, std::vector<std::string>& errors);
void add_tls(Rows& rows);
void check_ignored_protection(const Config& config, std::vector<std::string>& errors);
void check_tls(const Config& config, std::vector<std::string>& errors);

}  // namespace kvorum::config
