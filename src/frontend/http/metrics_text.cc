#include "frontend/http/metrics_text.h"

#include <fmt/format.h>

#include "base/duration_histogram.h"
#include "base/percent_escapes.h"

namespace kvorum::http {

std::string label(std::string_view name, std::string_view value) {
  const auto is_plain = [](char c) {
    return c >= ' ' && c <= '~' && c != '"' && c != '\\' && c != '%';
  };
  return fmt::format("{}=\"{}\"", name, percent_escaped(value, is_plain, HexDigits::kLower));
}

void MetricsText::gauge(std::string_view name, uint64_t value, std::string_view help) {
  begin(name, "gauge", help);
  sample({}, value);
}

void MetricsText::counter(std::string_view name, uint64_t value, std::string_view help) {
  begin(name, "counter", help);
  sample({}, value);
}

void MetricsText::begin(std::string_view name, std::string_view type, std::string_view help) {
  name_ = fmt::format("kvorum_{}", name);
  text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help, type);
}

void MetricsText::sample(std::string_view labels, uint64_t value) {
  line("", labels, std::to_string(value));
}

void MetricsText::seconds(std::string_view labels, std::chrono::nanoseconds value) {
  line("", labels, fmt::format("{:.3f}", std::chrono::duration<double>(value).count()));
}

void MetricsText::durations(std::string_view labels, std::span<const uint64_t> buckets,
                            uint64_t sum_ns) {
  const std::string_view comma = labels.empty() ? "" : ",";
  uint64_t count = 0;
  for (size_t i = 0; i < buckets.size(); ++i) {
    count += buckets[i];
    if (i + 1 >= DurationHistogram::kBuckets) continue;
    const double limit_s = static_cast<double>(uint64_t{1} << i) / 1e6;
    line("_bucket", fmt::format("{}{}le=\"{}\"", labels, comma, limit_s), std::to_string(count));
  }
  line("_bucket", fmt::format("{}{}le=\"+Inf\"", labels, comma), std::to_string(count));
  line("_sum", labels, fmt::format("{}", static_cast<double>(sum_ns) / 1e9));
  line("_count", labels, std::to_string(count));
}

void MetricsText::line(std::string_view suffix, std::string_view labels, std::string_view value) {
  text_.append(name_).append(suffix);
  if (!labels.empty()) text_.append("{").append(labels).append("}");
  text_.append(" ").append(value).append("\n");
}

}  // namespace kvorum::http
