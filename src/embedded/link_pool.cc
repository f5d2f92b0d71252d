#include "embedded/link_pool.h"

namespace kvorum::embedded {

namespace {

constexpr size_t kIdleLinksMax = 256;

}  // namespace

std::shared_ptr<Link> LinkPool::renewed(std::shared_ptr<Link>& link, LinkOptions options) {
  if (link == nullptr || link->ended()) link = links_.open(options);
  return link;
}

std::shared_ptr<Link> LinkPool::for_writes(uint32_t database) {
  const std::lock_guard lock(mutex_);
  return renewed(writing_[database], {.database = database});
}

std::shared_ptr<Link> LinkPool::for_reads(LinkOptions options) {
  const std::lock_guard lock(mutex_);
  return renewed(reading_[options], options);
}

std::shared_ptr<Link> LinkPool::borrow(LinkOptions options) {
  const std::lock_guard lock(mutex_);
  if (loans_ == kLoansMax) return nullptr;
  std::shared_ptr<Link> link;
  if (const auto idle = idle_.extract(options)) link = idle.mapped();
  ++loans_;
  return renewed(link, options);
}

void LinkPool::give_back(LinkOptions options, std::shared_ptr<Link> link) {
  const std::lock_guard lock(mutex_);
  --loans_;
  if (idle_.size() == kIdleLinksMax) return link->close();
  idle_.emplace(options, std::move(link));
}

}  // namespace kvorum::embedded
