// Census: samples the size of the database for the metrics. For the port's thread.
#pragma once

#include <memory>

#include "frontend/etcd/context.h"
#include "net/timer.h"

namespace kvorum::etcd {

class Census {
 public:
  explicit Census(Context& context);

 private:
  void ask();

  Counters& counters_;
  const std::unique_ptr<Link> link_;
  QueryHandle query_;
  net::Timer timer_;
};

}  // namespace kvorum::etcd
