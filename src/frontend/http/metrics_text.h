// MetricsText: writes Prometheus' text format. Every name gets the prefix kvorum_.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace kvorum::http {

// name="value". Bytes of the value that would need escaping, or are not ASCII, become %xx.
std::string label(std::string_view name, std::string_view value);

class MetricsText {
 public:
  // Metrics with a single sample.
  void gauge(std::string_view name, uint64_t value, std::string_view help);
  void counter(std::string_view name, uint64_t value, std::string_view help);

  // Starts a metric. The following calls add its samples.
  void begin(std::string_view name, std::string_view type, std::string_view help);
  void sample(std::string_view labels, uint64_t value);
  void seconds(std::string_view labels, std::chrono::nanoseconds value);
  // The buckets are those of DurationHistogram. Further ones are added to its last.
  void durations(std::string_view labels, std::span<const uint64_t> buckets, uint64_t sum_ns);

  const std::string& text() const { return text_; }

 private:
  void line(std::string_view suffix, std::string_view labels, std::string_view value);

  std::string name_;
  std::string text_;
};

}  // namespace kvorum::http
