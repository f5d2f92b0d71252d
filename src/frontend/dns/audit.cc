#include "frontend/dns/audit.h"

#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

struct AuditJudge {
  explicit AuditJudge(Settings checked) : settings(std::move(checked)) {}

  const Settings settings;
  RecordParser parser{settings};
};

}  // namespace

Result<std::shared_ptr<client::Audit>> make_audit(const Config& config) {
  Result<Settings> settings = Settings::from(config);
  if (!settings) return tl::unexpected(settings.error());
  const auto judge = std::make_shared<AuditJudge>(std::move(*settings));
  return std::make_shared<client::Audit>(
      judge->settings.patterns(), [judge](const client::Change& change) -> std::string {
        // DNS reads larger collections than a page of an audit holds.
        if (change.withheld && change.kind == client::Change::Kind::kReplace) return {};
        return judge->parser.parse(change).problem;
      });
}

}  // namespace kvorum::dns
