// ZoneReview: finds where DNS would answer something else than an imported zone file says. It keeps
// the names of the file's zones and aliases, and those of all records that claim() gets. One
// thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "frontend/dns/zone_file.h"

namespace kvorum::dns {

class ZoneReview {
 public:
  // Must get all records before the other functions are called.
  void note(const ZoneRecord& record);
  bool is_signed() const { return is_signed_; }
  // Never true in a file without an SOA record.
  bool is_outside(const ZoneRecord& record) const;
  // Why the record would not be served, or nothing.
  std::string objection_to(const ZoneRecord& record) const;

  // For a record that joins existing keys. True for the first of its name and type.
  bool claim(const ZoneRecord& record);
  // How an existing key, given without its prefix, conflicts with the claimed records, or nothing.
  std::string conflict_of(std::string_view path) const;

 private:
  std::set<std::string, std::less<>> zones_;
  std::map<std::string, std::string> aliases_;  // the first target of each
  std::map<std::string, std::set<uint16_t>> claimed_;
  std::set<std::string> ancestors_;  // of claimed names, within their zone
  bool is_signed_ = false;
};

}  // namespace kvorum::dns
