#include "frontend/etcd/census.h"

#include <algorithm>

namespace kvorum::etcd {

namespace {

constexpr std::chrono::seconds kCensusPeriod{2};

}  // namespace

Census::Census(Context& context)
    : counters_(*context.counters),
      link_(context.backend.own_link()),
      timer_(context.loop, [this] { ask(); }) {
  if (context.options.has_metrics) timer_.every(kCensusPeriod);
}

void Census::ask() {
  if (query_) return;
  query_ = link_->ask(kCensus, {}, [this](const Reply& reply) {
    query_.reset();
    counters_.is_importing = !reply && fault_in(reply.error().message) == Fault::kImporting;
    if (!reply) return;
    const Summary summary = Summary::decode(*reply).value();
    counters_.revision = static_cast<uint64_t>(summary.revision);
    counters_.compacted_revision = static_cast<uint64_t>(std::max<int64_t>(summary.floor, 0));
    counters_.keys = summary.keys;
    counters_.leases = summary.leases;
    counters_.bytes = summary.bytes;
  });
}

}  // namespace kvorum::etcd
