#include "config/read_back.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

#include "base/letter_case.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

std::string spelled_as_given(std::string_view text) {
  return std::string(text);
}

std::string spelled_as_numbers(std::string_view text) {
  std::vector<double> numbers;
  for (const std::string& word : split_words(text)) {
    std::from_chars(word.data(), word.data() + word.size(), numbers.emplace_back());
  }
  return fmt::format("{:.15g}", fmt::join(numbers, " "));
}

std::string spelled_as_shutdown_flags(std::string_view text) {
  const std::vector<std::string> given = split_words(lower_case(text));
  std::vector<std::string> flags = split_words("save nosave now force safe failover");
  std::erase_if(flags, [&](const auto& flag) { return std::ranges::count(given, flag) == 0; });
  return flags.empty() ? "default" : fmt::format("{}", fmt::join(flags, " "));
}

std::string spelled_as_hz(std::string_view text) {
  return std::to_string(std::clamp<int64_t>(parse_integer(text).value_or(0), 1, 500));
}

std::string spelled_as_backlog(std::string_view text) {
  return std::to_string(std::max<int64_t>(parse_bytes(text).value_or(0), 16 << 10));
}

struct SpellingRule {
  std::string_view name;
  std::string (*spell)(std::string_view text) = nullptr;
};

constexpr SpellingRule kSpellingRules[] = {
    {"hz", spelled_as_hz},
    {"latency-tracking-info-percentiles", spelled_as_numbers},
    {"log-format", lower_case},
    {"loglevel", lower_case},
    {"oom-score-adj-values", spelled_as_numbers},
    {"repl-backlog-size", spelled_as_backlog},
    {"save", spelled_as_numbers},
    {"shutdown-on-sigint", spelled_as_shutdown_flags},
    {"shutdown-on-sigterm", spelled_as_shutdown_flags},
    {"tls-protocols", spelled_as_given},
};

// Nothing if the option's own text is that of Redis.
std::optional<std::string> redis_spelling(const Option& option, std::string_view text) {
  const auto* rule = std::ranges::find(kSpellingRules, option.config_name, &SpellingRule::name);
  if (rule != std::end(kSpellingRules)) return rule->spell(text);
  // Programs rely on the real values of options such as `databases`.
  if (option.change != Change::kAtRunTime || option.value.high == 0) return std::nullopt;
  if (text.ends_with('%')) {
    const int64_t percent = parse_integer(text.substr(0, text.size() - 1)).value_or(0);
    return percent == 0 ? "0" : fmt::format("{}%", percent);
  }
  const std::optional<int64_t> wanted = parse_bytes(text);
  if (!wanted || *wanted <= option.value.high) return std::nullopt;
  return std::to_string(*wanted);
}

}  // namespace

void note_spelling(Config& config, const Option& option, std::string_view text) {
  if (std::optional<std::string> redis = redis_spelling(option, text)) {
    config.spellings[option.config_name] = {option.value.config_text(config), *std::move(redis)};
  } else {
    config.spellings.erase(option.config_name);
  }
}

std::string read_back(const Option& option, const Config& config) {
  std::string own = option.value.config_text(config);
  if (option.config_name == "client-output-buffer-limit") {
    // The class of replicas has no effect, and has Redis' default until it is given.
    const auto given = config.tuning_texts.find(option.config_name);
    const std::string replicas =
        given == config.tuning_texts.end() ? "268435456 67108864 60" : given->second;
    return own.insert(own.find("pubsub"), "slave " + replicas + " ");
  }
  const auto noted = config.spellings.find(option.config_name);
  if (noted == config.spellings.end() || noted->second.own != own) return own;
  return noted->second.redis;
}

}  // namespace kvorum::config
