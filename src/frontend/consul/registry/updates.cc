#include "frontend/consul/registry/updates.h"

#include <algorithm>

#include "base/check.h"
#include "frontend/consul/registry/update.h"
#include "frontend/consul/replier.h"

namespace kvorum::consul::registry {

std::vector<std::string_view> update_paths() {
  std::vector<std::string_view> paths;
  for (const auto rows : {agent_update_rows(), catalog_update_rows()}) {
    for (const UpdateRow& row : rows) paths.push_back(row.path);
  }
  return paths;
}

tl::expected<Plan, Refusal> plan_update(std::string_view path, const Caller& caller,
                                        const Request& request, const AgentRules& rules) {
  const auto rows = path.starts_with("/v1/agent/") ? agent_update_rows() : catalog_update_rows();
  const auto row = std::ranges::find(rows, path, &UpdateRow::path);
  CHECK(row != rows.end());
  const std::string_view argument = argument_of(path, request.path);
  if (path.ends_with('/') && argument.empty()) return tl::unexpected(Refusal{400, "Missing ID"});
  if (request.body.size() > kDefinitionBytesMax) {
    return tl::unexpected(
        Refusal{413, fmt::format("The body is longer than {} bytes", kDefinitionBytesMax), true});
  }
  const Result<Json> body = parse_json(row->has_body ? std::string_view(request.body) : "null");
  if (!body) return tl::unexpected(Refusal{400, body.error().message});
  return row->plan({caller, request, argument, *body, rules});
}

}  // namespace kvorum::consul::registry
