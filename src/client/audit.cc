#include "client/audit.h"

namespace kvorum::client {

Request Audit::request() const {
  return limited(pages_.page_request(kFindingsMax), kPageBytesMax, kPageBytesMax);
}

Status Audit::take(const resp::Value& reply) {
  const Result<Page> page = pages_.take_page(reply);
  if (!page) return tl::unexpected(page.error());
  for (const Entry& entry : page->entries) {
    for (Change& change : changes_of_entry(entry, 0, {})) {
      std::string reason = judge_(change);
      if (reason.empty() || is_cut_short()) continue;
      findings_.emplace(std::move(change.item), std::move(reason));
    }
  }
  return ok();
}

}  // namespace kvorum::client
