#include "client/health.h"

#include <fmt/format.h>

#include "base/percent_escapes.h"

namespace kvorum::client {

std::string subject_of(std::string_view path, std::string_view name) {
  return name.empty() ? std::string(path) : fmt::format("{}/{}", path, name);
}

std::string leaf_of(const Check& check) {
  size_t seen = 0;
  return percent_escaped(check.id, [&seen](char c) {
    const bool is_first = seen++ == 0;
    return c != '%' && c != '/' && (c != '_' || !is_first);
  });
}

std::optional<HealthPath> HealthPath::parse(std::string_view path) {
  if (!path.starts_with(kHealthFolder)) return std::nullopt;
  path.remove_prefix(kHealthFolder.size());
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return std::nullopt;
  return HealthPath{path.substr(0, slash), path.substr(slash + 1)};
}

std::string HealthPath::text() const {
  return fmt::format("{}{}/{}", kHealthFolder, subject, leaf);
}

CheckState CheckState::of(const Check& check, std::optional<std::string_view> stored) {
  if (!stored) {
    return check.kind == Check::Kind::kTtl ? CheckState{Health::kCritical, "TTL expired"}
                                           : CheckState{check.initial};
  }
  const size_t space = stored->find(' ');
  const std::optional<Health> health = parse_health(stored->substr(0, space));
  if (!health) return {Health::kCritical, "the state must begin with passing, warning or critical"};
  if (space == std::string_view::npos) return {*health};
  return {*health, stored->substr(space + 1, kOutputBytesMax)};
}

std::string CheckState::text() const {
  if (output.empty()) return std::string(name_of(health));
  return fmt::format("{} {}", name_of(health), output.substr(0, kOutputBytesMax));
}

}  // namespace kvorum::client
