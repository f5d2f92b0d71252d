// The notation of zone files (RFC 1035 5.1): entries, their words, and their data, which libknot
// parses. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct zs_scanner;

namespace kvorum::dns {

// Records that are derived from instances give way to those that a key names directly.
enum class Rank : uint8_t {
  kOwn,
  kBesideAddresses,  // served if its name has own addresses, and no own records of its type
  kSpare,            // served if its name has no own records
  kReverse,          // a spare PTR record outside the zones
};

struct Record {
  bool operator==(const Record&) const = default;

  std::string owner;
  uint16_t type = 0;
  std::string data;
  std::optional<uint32_t> ttl{};  // in seconds; nothing for dns.ttl
  Rank rank = Rank::kOwn;
};

// Splits EntryLines::text() at the blanks that are neither quoted nor escaped.
std::vector<std::string_view> words_of_entry(std::string_view entry);

// Finds the end of an entry, which parentheses continue over several lines.
class EntryLines {
 public:
  // Appends a line without its line end. An `@` that stands alone becomes `at`, unless that is
  // empty. Returns whether the entry is complete.
  bool add(std::string_view line, std::string_view at = {});
  void open() { ++depth_; }
  bool is_open() const { return depth_ > 0; }
  bool is_quoted() const { return quoted_; }
  bool has_at() const { return has_at_; }
  // On one line, without comments and parentheses. So the scanner keeps nothing of an entry that
  // has more words than its record.
  const std::string& text() const { return text_; }

 private:
  std::string text_;
  size_t depth_ = 0;
  bool quoted_ = false;
  bool has_at_ = false;
};

class ZoneScanner {
 public:
  ZoneScanner();
  ~ZoneScanner();
  ZoneScanner(const ZoneScanner&) = delete;
  ZoneScanner& operator=(const ZoneScanner&) = delete;

  // `entry` is a whole record with its line feed. All names are absolute.
  Result<std::string> data_of(const std::string& entry);

 private:
  void close();

  std::unique_ptr<zs_scanner> scanner_;  // made when it is needed
};

}  // namespace kvorum::dns
