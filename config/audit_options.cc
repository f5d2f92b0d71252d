#include <string>

#include "config/option_rows.h"

namespace kvorum::config {

// None of them changes at run time, so a client can neither stop nor redirect the audit log.
void add_audit(Rows& rows) {
  const auto add = start_option_adder(rows);
  add("audit.file", text(FIELD(audit.file)),
      "File that gets a line of JSON for each change of users, options, members and "
      "audited keys. Empty disables the audit log. Set it on every member.");
  add("audit.prefixes", list(FIELD(audit.prefixes)),
      "Prefixes of the keys whose changes are audited, in all databases. A final * is "
      "ignored, so * means all keys. If the list is empty, no keys are audited.");
  add("audit.queue_bytes", bytes(FIELD(audit.queue_bytes), 64 << 10, kTiB),
      "Maximum size of the records that wait to be written to audit.file. Further "
      "records are dropped, and the file reports their number.");
}

void check_audit(const Config& config, std::vector<std::string>& errors) {
  const Config::Audit& audit = config.audit;
  for (const std::string& prefix : audit.prefixes) {
    if (prefix.find('*') >= prefix.size() - 1) continue;
    errors.push_back("audit.prefixes takes no patterns: end '" + prefix + "' before its first *");
  }
  if (audit.file.empty()) {
    if (!audit.prefixes.empty())
      errors.emplace_back("audit.prefixes has no effect: set audit.file");
  } else if (audit.file == config.log.file || audit.file == config.acl.file) {
    errors.emplace_back("audit.file is also log.file or acl.file: give it a file of its own");
  }
}

}  // namespace kvorum::config
