#include "node/audit/audit_line.h"

#include "base/time_text.h"
#include "frontend/http/json.h"
#include "state/database.h"

namespace kvorum::server {

std::string audit_line(const command::AuditRecord& record) {
  using Type = command::AuditRecord::Type;
  constexpr std::string_view kTypes[] = {"key",    "database", "user", "option",
                                         "member", "log",      "etcd"};
  const command::AuditCause& cause = *record.cause;
  std::string line = fmt::format(R"({}{}","type":"{}","event":"{}","id":"{}")", kAuditLineStart,
                                 time_text(cause.time), kTypes[static_cast<size_t>(record.type)],
                                 record.event, record.id);
  const auto add = [&line](std::string_view name, std::string_view json) {
    line.append(",\"").append(name).append("\":").append(json);
  };
  const auto add_text = [&add](std::string_view name, std::string_view text) {
    if (!text.empty()) add(name, http::json_text(text));
  };
  if (record.type == Type::kKey || record.type == Type::kDatabase) {
    const command::QualifiedKey changed = command::split_key(record.target);
    add("db", std::to_string(changed.database));
    if (record.type == Type::kKey) add("key", http::json_text(changed.key));
  } else {
    add_text(record.type == Type::kEtcdKey ? "key" : "target", record.target);
  }
  add_text("detail", record.detail);
  const command::Author author = command::Author::decode(cause.author);
  add_text("command", cause.command);
  add_text("user", author.user);
  add_text("address", author.address);
  add_text("client", author.name);
  // A string, because a double cannot hold every id.
  if (cause.node != 0) add_text("node", std::to_string(cause.node));
  if (cause.index != 0) add("index", std::to_string(cause.index));
  line += "}\n";
  return line;
}

}  // namespace kvorum::server
