// ZoneScanner: parses the notation of zone files (RFC 1035 5.1) with libknot, entry by entry. It
// keeps the origin and the last owner between entries. One thread.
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

struct Record {
  std::string owner;
  uint16_t type = 0;
  std::string data;
  std::optional<uint32_t> ttl{};  // in seconds; nothing for dns.ttl
};

// Splits EntryLines::text() at the blanks that are neither quoted nor escaped.
std::vector<std::string_view> words_of_entry(std::string_view entry);

// Finds the end of an entry, which parentheses continue over several lines.
class EntryLines {
 public:
  // Appends a line without its line end. An `@` that stands alone becomes `at`, unless that is
  // empty. Returns whether the entry is complete.
  bool add(std::string_view line, std::string_view at = {});
  bool is_open() const { return depth_ > 0; }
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
  explicit ZoneScanner(std::string origin = ".");
  ~ZoneScanner();
  ZoneScanner(const ZoneScanner&) = delete;
  ZoneScanner& operator=(const ZoneScanner&) = delete;

  // Nothing for a directive or an empty entry. After an error, the first origin applies again.
  Result<std::optional<Record>> parse(const std::string& entry);

  struct Include {
    std::string path;
    std::string origin;  // of that file
  };
  Result<Include> parse_include(const std::string& entry);
  // For the next entry.
  std::string origin() const;

 private:
  // The state of the scanner after the entry.
  Result<int> scan(const std::string& entry);
  void close();

  const std::string origin_;
  std::unique_ptr<zs_scanner> scanner_;  // made when it is needed
};

}  // namespace kvorum::dns
