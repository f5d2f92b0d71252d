#include "frontend/consul/registry/queries.h"

#include <algorithm>

#include "base/check.h"
#include "frontend/consul/registry/query.h"

namespace kvorum::consul::registry {

namespace {

const QueryRow& query_row_of(std::string_view path) {
  const auto rows = path.starts_with("/v1/agent/") ? agent_query_rows() : catalog_query_rows();
  const auto row = std::ranges::find(rows, path, &QueryRow::path);
  CHECK(row != rows.end());
  return *row;
}

}  // namespace

std::vector<std::string_view> query_paths() {
  std::vector<std::string_view> paths;
  for (const auto rows : {catalog_query_rows(), agent_query_rows()}) {
    for (const QueryRow& row : rows) paths.push_back(row.path);
  }
  return paths;
}

bool takes_filter(std::string_view path) {
  return query_row_of(path).shape.has_value();
}

void answer_query(std::string_view path, Replier& replier, const Caller& caller,
                  const Topics& topics) {
  const QueryRow& row = query_row_of(path);
  const std::string_view argument = argument_of(path, replier.request().path);
  if (!row.argument.empty() && argument.empty()) {
    return replier.refuse(400, fmt::format("Missing {}", row.argument));
  }
  Result<Filter> filter = Filter();
  if (row.shape) filter = Filter::parse(replier.request().get("filter"), *row.shape);
  if (!filter) return replier.refuse(400, filter.error().message);
  row.answer({replier, argument, caller, topics, *filter});
}

}  // namespace kvorum::consul::registry
