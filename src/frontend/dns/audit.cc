#include "frontend/dns/audit.h"

#include <algorithm>
#include <utility>

#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

struct AuditJudge {
  explicit AuditJudge(Settings checked) : settings(std::move(checked)) {}

  std::string problem_of(const client::Change& change) {
    // DNS reads larger collections than a page of an audit holds.
    if (change.withheld && change.kind == client::Change::Kind::kReplace) return {};
    ParsedRecords parsed = parser.parse(change);
    if (!parsed.problem.empty() || parsed.records.empty()) return std::move(parsed.problem);
    if (settings.place_of(change.item.first)->is_service) {
      if (!settings.options.instance_details) return {};  // the fields are the program's own
      return client::InstanceDetails::of(change.value).problem;
    }
    const Record& record = parsed.records.front();
    if (may_accompany_alias(record.type)) return {};
    if (record.type == KNOT_RRTYPE_CNAME && std::ranges::count(settings.zones, record.owner) > 0) {
      return "is a CNAME at the top of a zone; write A and AAAA records instead";
    }
    // The keys of a name follow each other.
    if (std::exchange(owner, record.owner) != record.owner) has_alias = has_other = false;
    (record.type == KNOT_RRTYPE_CNAME ? has_alias : has_other) = true;
    if (!has_alias || !has_other) return {};
    return "puts a CNAME beside other records of its name, so that one of them is hidden";
  }

  const Settings settings;
  RecordParser parser{settings};
  std::string owner;
  bool has_alias = false;
  bool has_other = false;
};

}  // namespace

Result<std::shared_ptr<client::Audit>> make_audit(const Config& config) {
  Result<Settings> settings = Settings::from(config);
  if (!settings) return tl::unexpected(settings.error());
  const auto judge = std::make_shared<AuditJudge>(std::move(*settings));
  return std::make_shared<client::Audit>(
      judge->settings.patterns(),
      [judge](const client::Change& change) { return judge->problem_of(change); });
}

}  // namespace kvorum::dns
