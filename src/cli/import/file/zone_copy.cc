#include "cli/import/file/zone_copy.h"

#include "cli/printing.h"
#include "cli/subcommands.h"
#include "client/event.h"

namespace kvorum::import {

Status ZoneCopy::begin(Target& target) {
  if (target.db() != 0) return fail("DNS serves only database 0; omit --db");
  return target.read({{"CONFIG", "GET", "dns.record_prefix"}}).map([this](const Replies& replies) {
    const Replies& pair = replies.front().elements;
    prefix_ = pair.size() == 2 ? pair[1].text : "dns.";
  });
}

bool ZoneCopy::accepts(const dns::ZoneRecord& record) {
  if (!lenient_ && review_.is_outside(record)) {
    cli::report(fmt::format("ignored: {} is outside the zone", cli::printable(record.key(""))));
    return false;
  }
  const std::string objection = review_.objection_to(record);
  if (objection.empty()) return true;
  if (lenient_ && record.problem.empty()) {
    report_difference(record.key(prefix_),
                      "it conflicts with another record of its name, so one of them is hidden");
    return true;
  }
  report_.not_copied(record.key(prefix_), objection);
  return false;
}

void ZoneCopy::add(const dns::ZoneRecord& record) {
  if (!accepts(record)) return;
  record.is_soa() ? soa_records_.push_back(record) : write(record);
}

void ZoneCopy::add_soa_records() {
  for (const dns::ZoneRecord& record : soa_records_) write(record);
}

// The records of a name and type may be anywhere in the file, so they form a set.
void ZoneCopy::write(const dns::ZoneRecord& record) {
  const std::string key = record.key(prefix_);
  if (merge_ && review_.claim(record)) loader_.writer().add(0, {"DEL", key});
  loader_.add_member(0, key, record.value);
}

void ZoneCopy::report_difference(std::string_view name, std::string_view how) {
  if (!lenient_) return report_.differs(name, how);
  cli::report(fmt::format("warning: {}: {}", cli::printable(name), cli::printable(how)));
}

Status ZoneCopy::report_conflicts(Target& target) {
  if (review_.is_signed()) {
    report_difference("DNSSEC",
                      "answers are not signed; remove the zone's DS record at its parent");
  }
  if (!merge_) return ok();
  std::string cursor = "0";
  do {
    const auto replies =
        target.read({{"SCAN", cursor, "MATCH", client::prefix_pattern(prefix_), "COUNT", "5000"}});
    if (!replies) return tl::unexpected(replies.error());
    const Replies& page = replies->front().elements;
    if (page.size() != 2) {
      cli::report("cannot check whether older keys hide records: " + replies->front().text);
      break;
    }
    cursor = page[0].text;
    for (const resp::Value& key : page[1].elements) {
      if (!key.text.starts_with(prefix_)) continue;
      const std::string conflict = review_.conflict_of(key.text.substr(prefix_.size()));
      if (!conflict.empty()) report_difference(key.text, conflict + "; DEL it if it is outdated");
    }
  } while (cursor != "0");
  return ok();
}

}  // namespace kvorum::import
