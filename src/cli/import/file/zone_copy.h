// ZoneCopy: writes the records of a zone file, and reports those that DNS will not serve as the
// file has them. Main thread only.
#pragma once

#include <string>
#include <vector>

#include "cli/import/file/loader.h"
#include "cli/import/file/source.h"
#include "frontend/dns/zone_review.h"

namespace kvorum::import {

class ZoneCopy {
 public:
  // `review` has seen the whole file.
  ZoneCopy(dns::ZoneReview& review, Loader& loader, Report& report, const FileOptions& options)
      : review_(review),
        loader_(loader),
        report_(report),
        merge_(options.merge),
        lenient_(options.lenient) {}

  Status begin(Target& target);
  void add(const dns::ZoneRecord& record);
  // Before Loader::finish().
  void add_soa_records();
  // After Loader::finish().
  Status report_conflicts(Target& target);

 private:
  // Tells the user why, if it does not.
  bool accepts(const dns::ZoneRecord& record);
  void write(const dns::ZoneRecord& record);
  void report_difference(std::string_view name, std::string_view how);

  dns::ZoneReview& review_;
  Loader& loader_;
  Report& report_;
  const bool merge_;
  const bool lenient_;
  std::string prefix_;
  // They come last, so that no secondary takes a new zone before it is complete.
  std::vector<dns::ZoneRecord> soa_records_;
};

}  // namespace kvorum::import
