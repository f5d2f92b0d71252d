#include "frontend/consul/registry/query.h"

#include <utility>
#include <vector>

namespace kvorum::consul::registry {

void Query::add(FunctionRef<void()> render, std::optional<std::string_view> name) {
  if (!body_.absorb(out_)) return;
  if (name && !names_.emplace(*name).second) return;
  const size_t before = out_.size();
  render_.separate();
  if (name) render_.name(*name);
  const size_t start = out_.size();
  render();
  if (!filter_.accepts(std::string_view(out_).substr(start))) out_.resize(before);
}

void Query::finish(std::string_view end, int status) {
  body_.append(std::move(out_.append(end)));
  replier_.reply_json(body_, status);
}

void Query::visit_visible_checks(const Node& node, VisitCheck visit) const {
  if (!caller_.sees(node)) return;
  visit_checks(node, [&](const ShownCheck& shown) {
    if (shown.owner == nullptr || caller_.sees(*shown.owner)) visit(shown);
  });
  for (const auto& [id, instance] : node.instances) {
    if (caller_.sees(*instance)) visit_checks(*instance, visit);
  }
}

const Record& Query::meant(const Node& node, RecordsById Node::*list, std::string_view id,
                           const Record& listed) const {
  if ((node.*list).count(id) < 2) return listed;
  const std::vector<const Record*> found = caller_.find(&node, list, id);
  return found.empty() ? listed : *found.front();
}

}  // namespace kvorum::consul::registry
