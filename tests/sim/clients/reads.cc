#include "tests/sim/clients/reads.h"

#include <algorithm>

#include "state/keyspace.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

using server::Session;

// Clocks run at different rates, so a limit on the age of a read is not exact.
constexpr Time kStalePercent = 115;

}  // namespace

Reads::Reads(Simulation& simulation) : simulation_(simulation), world_(simulation.world()) {}

Read Reads::draw(const Node& node) {
  Read read;
  read.asked = world_.now();
  read.floor = simulation_.judge().furthest();
  read.counter = world_.random(kCounters);
  read.counter_floor = simulation_.writes().counter_floor(read.counter);
  read.must_succeed = calm_ && simulation_.is_healthy_member(node);
  return read;
}

void Reads::refused(const Node& node, const Read& read, std::string_view error) {
  // A snapshot may skip the batch that the read rides with. Its client is then told to try again.
  if (read.must_succeed && error.find("its reply is lost") == std::string_view::npos)
    world_.violated("a read at n{} fails without a fault: {}", node.id(), error);
}

void Reads::run(Node& node, const Session& session, server::LocalReader& reader, KnownUsers& users,
                const Read& read) {
  ++served_;
  storage::View& view = reader.view();
  const raft::Index index = view.applied_state().applied.index;
  if (index.value() < node.state().applied_index.load()) {
    world_.violated("n{} published {} but its store stands at {}", node.id(),
                    node.state().applied_index.load(), index);
  }
  if (number_at(view, "pair:a") != number_at(view, "pair:b")) {
    world_.violated("half of a transaction");
  }
  const uint64_t counter = counter_in(view, read.counter);
  check_order(node, read, index, counter);
  if (session.consistency == Consistency::kEventual) return check_staleness(node, session, index);
  if (index < read.floor || counter < read.counter_floor) {
    world_.violated("n{} reads {} at index {} under {}, but {} at {} was seen before", node.id(),
                    counter, index,
                    session.consistency == Consistency::kLease ? "LEASE" : "LINEARIZABLE",
                    read.counter_floor, read.floor);
  }
  Writes& writes = simulation_.writes();
  if (world_.one_in(4)) {
    const command::acl::StoredUsers& known = users.refresh(node, view, simulation_.mutation());
    writes.accounts().check_login(node.id(), known, read.asked);
    writes.registrations().check_read(simulation_.table(), view, read.asked);
  }
  check_lifetime(node, reader, read);
}

// Reads on one node must not go back in time.
void Reads::check_order(const Node& node, const Read& read, raft::Index index, uint64_t counter) {
  Seen& seen = seen_[node.id()];
  if (seen.incarnation != node.incarnation()) seen = Seen{node.incarnation(), {}, {}};
  if (index < seen.index || counter < seen.counters[read.counter]) {
    world_.violated("n{} went back from index {} to {}", node.id(), seen.index, index);
  }
  seen.index = index;
  seen.counters[read.counter] = counter;
}

void Reads::check_staleness(const Node& node, const Session& session, raft::Index index) {
  if (!session.max_stale_ms) return;
  const Time age = *session.max_stale_ms * kMillisecond * kStalePercent / 100 + kMillisecond;
  if (age > world_.now()) return;
  const raft::Index floor = simulation_.judge().furthest_at(world_.now() - age);
  if (index >= floor) return;
  world_.violated("n{} reads index {} with MAXSTALE {}, but {} was applied {} ms ago", node.id(),
                  index, *session.max_stale_ms, floor, age / kMillisecond);
}

void Reads::check_lifetime(const Node& node, server::LocalReader& reader, const Read& read) {
  Lifetimes& lifetimes = simulation_.writes().lifetimes();
  const std::optional<uint64_t> key = lifetimes.some_key();
  if (!key) return;
  command::Keyspace keys(reader.view(), reader.now(node.read_clock()), 0);
  const bool present = Lifetimes::exists(keys, *key);
  lifetimes.seen(node.id(), *key, present, read.asked);
  lifetimes.agrees(node.id(), *key, present, read.asked, raft::Term(node.state().term.load()));
  // It must not remain in the store either, where clients can't see it.
  if (Lifetimes::is_stored(reader.view(), *key)) lifetimes.seen(node.id(), *key, true, read.asked);
}

}  // namespace kvorum::sim
