// The JSON of the audit log. docs/operations/audit.md describes the fields.
#pragma once

#include <string>
#include <string_view>

#include "state/audit_record.h"

namespace kvorum::server {

inline constexpr std::string_view kAuditLineStart = R"({"time":")";

// With its line feed. A record of a log entry gives the same bytes on every node and in every run.
std::string audit_line(const command::AuditRecord& record);

}  // namespace kvorum::server
