// LinkPool: the links for commands. Plain writes share one, so that they stay in order and are
// logged together. Plain reads share another one, and with it their read points. Anything that
// occupies a session for a while borrows a link of its own. Any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "embedded/link.h"

namespace kvorum::embedded {

class LinkPool {
 public:
  static constexpr size_t kLoansMax = 4096;

  explicit LinkPool(Links& links) : links_(links) {}

  std::shared_ptr<Link> for_writes(uint32_t database);
  std::shared_ptr<Link> for_reads(LinkOptions options);
  // Null if there are too many loans.
  std::shared_ptr<Link> borrow(LinkOptions options);
  void give_back(LinkOptions options, std::shared_ptr<Link> link);

 private:
  std::shared_ptr<Link> renewed(std::shared_ptr<Link>& link, LinkOptions options);

  Links& links_;
  std::mutex mutex_;
  std::map<uint32_t, std::shared_ptr<Link>> writing_;
  std::map<LinkOptions, std::shared_ptr<Link>> reading_;
  std::multimap<LinkOptions, std::shared_ptr<Link>> idle_;
  size_t loans_ = 0;
};

}  // namespace kvorum::embedded
