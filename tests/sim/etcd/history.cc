#include "tests/sim/etcd/history.h"

#include <algorithm>
#include <utility>

#include "state/mvcc/reader.h"
#include "tests/sim/cluster/node.h"

namespace kvorum::sim {

void EtcdHistory::catch_up(Node& node) {
  const std::unique_ptr<storage::Reader> store = node.store().new_long_reader();
  storage::View& view = store->begin();
  const UnixMillis stamp = view.applied_state().stamp;
  command::Keyspace keys(view, stamp, 0);
  command::mvcc::Reader reader(keys);
  std::map<int64_t, EtcdChanges> found;
  if (reader.revision() > head_.revision) {
    const EventId from{static_cast<uint64_t>(head_.revision) + 1, 0};
    reader.for_each_change(from, [&found](const command::mvcc::Change& stored) {
      EtcdChange change{std::string(stored.key), std::nullopt, stored.record.lease};
      if (!stored.record.is_deletion()) change.value.emplace(stored.inline_value);
      found[stored.record.revision()].push_back(std::move(change));
      return true;
    });
  }
  const command::mvcc::State state = reader.state();
  store->end();
  head_.floor = std::max(head_.floor, state.floor);
  head_.stamp = std::max(head_.stamp, stamp);
  while (head_.revision < state.revision) {
    const int64_t revision = ++head_.revision;
    Revision next{std::move(found[revision]), revisions_.back().keys, world_.now(), stamp};
    if (next.changes.empty()) world_.violated("etcd's revision {} has no change", revision);
    for (const EtcdChange& change : next.changes) {
      world_.trace("etcd's revision {}: {} = {}, lease {}", revision, change.key,
                   change.value.value_or("nothing"), change.lease);
      change.apply_to(next.keys, revision);
    }
    revisions_.push_back(std::move(next));
  }
}

const EtcdHistory::Revision& EtcdHistory::at(int64_t revision) const {
  if (revision < 1 || revision > head_.revision) {
    world_.violated("etcd has told of revision {}, but is at {}", revision, head_.revision);
  }
  return revisions_[static_cast<size_t>(revision - 1)];
}

int64_t EtcdHistory::draw_revision() const {
  const auto span = static_cast<uint64_t>(head_.revision - head_.floor) + 4;
  const int64_t behind_floor = world_.one_in(4) ? 0 : static_cast<int64_t>(world_.random(span)) - 1;
  return std::max<int64_t>(1, head_.floor + behind_floor);
}

}  // namespace kvorum::sim
