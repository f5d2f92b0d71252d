#include "tests/sim/etcd/clients.h"

#include <algorithm>
#include <utility>

#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "tests/sim/clients/resp_clients.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/etcd/port.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr size_t kEtcdCallers = 6;
constexpr size_t kEtcdWatchers = 3;
constexpr uint64_t kEtcdSharedKeys = 8;
constexpr Time kEtcdThinkingMax = 50 * kMillisecond;
constexpr Time kEtcdPatience = 3500 * kMillisecond;
constexpr Time kEtcdHastyPatience = 300 * kMillisecond;

std::string shared_etcd_key(uint64_t number) {
  return fmt::format("k/{:02}", number);
}

std::string two_numbers(int64_t first, int64_t second) {
  std::string bytes;
  grpc::MessageWriter(bytes).number(1, first).number(2, second);
  return bytes;
}

EtcdRange draw_shared_range(World& world) {
  const uint64_t first = world.random(kEtcdSharedKeys);
  if (world.chance(40)) return {shared_etcd_key(first)};
  return {shared_etcd_key(first), shared_etcd_key(first + 1 + world.random(4))};
}

}  // namespace

EtcdRange draw_etcd_range(World& world) {
  return world.chance(40) ? EtcdRange{"a", "z"} : draw_shared_range(world);
}

EtcdClients::EtcdClients(Simulation& simulation)
    : simulation_(simulation),
      world_(simulation.world()),
      counts_(simulation.etcd_counts()),
      compaction_period_(world_.chance(60) ? 30 : 400) {
  for (size_t i = 0; i < kEtcdCallers; ++i) callers_.push_back({fmt::format("host{}", i % 2)});
  for (size_t i = 0; i < kEtcdWatchers; ++i) {
    watchers_.emplace_back(simulation, history_, counts_, i);
  }
}

void EtcdClients::start() {
  for (Caller& caller : callers_) schedule(caller);
  for (EtcdWatcher& watcher : watchers_) schedule(watcher);
}

void EtcdClients::schedule(Caller& caller) {
  world_.after(1 + world_.random(kEtcdThinkingMax), [this, &caller] {
    schedule(caller);
    if (!is_free(caller) || finished_) return;
    const bool stays = std::exchange(caller.was_served, false) && world_.chance(80);
    if (!stays) caller.node = simulation_.any_running_node();
    Node* const node = caller.node;
    if (node != nullptr && node->serves_clients() && node->loops() != nullptr) act(caller);
  });
}

void EtcdClients::schedule(EtcdWatcher& watcher) {
  world_.after(1 + world_.random(kEtcdThinkingMax), [this, &watcher] {
    schedule(watcher);
    watcher.tick(!finished_);
  });
}

bool EtcdClients::must_succeed(const Caller& caller) const {
  return caller.must_succeed && simulation_.resp_clients().must_serve(*caller.node) &&
         caller.node->store().replacements() == caller.snapshots;
}

bool EtcdClients::is_free(Caller& caller) {
  if (caller.call && !caller.call->is_over()) {
    caller.must_succeed = caller.node->running() && must_succeed(caller);
    if (world_.now() < caller.gives_up_at) return false;
    if (caller.must_succeed) world_.violated("etcd has not answered {}", caller.description);
    caller.call->cancel();
  }
  caller.call.reset();
  return true;
}

void EtcdClients::act(Caller& caller) {
  if (world_.one_in(compaction_period_)) return compact(caller);
  const uint64_t choice = world_.random(100);
  if (choice < 30) return read(caller);
  if (choice < 55) return write(caller, {{draw_put()}});
  if (choice < 75) return write(caller, draw_txn());
  if (choice < 85) {
    const EtcdRange range = world_.one_in(30) ? EtcdRange{"a", "z"} : draw_shared_range(world_);
    return write(caller,
                 {{{.kind = EtcdOp::Kind::kDelete, .range = range, .prev_kv = world_.chance(50)}}});
  }
  const int64_t lease = leases_.draw();
  if (lease == 0 || choice < 87) return grant(caller);
  if (leases_.is_wanted(lease) || leases_.has_ended(lease)) return keep_alive(caller, lease);
  world_.one_in(10) ? revoke(caller, lease) : read(caller);
}

void EtcdClients::call(Caller& caller, std::string_view method, std::string request,
                       Verdict verdict) {
  Node& node = *caller.node;
  caller.sent = history_.head();
  caller.description = fmt::format("{} {}, sent to n{} at revision {}", method,
                                   shown_message(request), node.id(), caller.sent.revision);
  world_.trace("etcd gets {}", caller.description);
  caller.response.clear();
  caller.must_succeed = simulation_.resp_clients().must_serve(node);
  caller.snapshots = node.store().replacements();
  const bool is_hasty = !caller.must_succeed && (!simulation_.faulty() || world_.chance(85));
  caller.gives_up_at =
      world_.now() + (is_hasty ? world_.random(kEtcdHastyPatience) : kEtcdPatience);
  caller.call = node.loops()->etcd_port().call(
      method, caller.host,
      {[&caller](std::string_view message) { caller.response = message; },
       [this, &caller, verdict = std::move(verdict)](const grpc::Status& status) {
         on_end(caller, status, verdict);
       }});
  caller.call->send(std::move(request));
  caller.call->end_input();
}

void EtcdClients::on_end(Caller& caller, const grpc::Status& status, const Verdict& verdict) {
  static constexpr std::pair<std::string_view, Ending> kEndings[] = {
      {"", Ending::kDone},
      {"etcdserver: no leader", Ending::kRefused},
      {"etcdserver: mvcc: database space exceeded", Ending::kRefused},
      {"etcdserver: mvcc: required revision has been compacted", Ending::kCompacted},
      {"etcdserver: mvcc: required revision is a future revision", Ending::kFuture},
      {"etcdserver: requested lease not found", Ending::kNoLease},
  };
  history_.catch_up(*caller.node);
  const EtcdMessage response(caller.response);
  const std::string outcome =
      status.ok()
          ? fmt::format("{} at revision {}", shown_message(response.fields()), response.revision())
          : status.message;
  world_.trace("etcd answers {} with {}", caller.description, outcome);
  const auto* known = std::ranges::find_if(
      kEndings, [&status](const auto& each) { return each.first == status.message; });
  const bool is_unknown = known == std::end(kEndings);
  if ((is_unknown || known->second == Ending::kRefused) && must_succeed(caller)) {
    world_.violated("etcd fails {} without a fault: {}", caller.description, outcome);
  }
  if (is_unknown ? status.code != grpc::Code::kUnavailable : !verdict(known->second, response)) {
    world_.violated("etcd must not answer {} with {}", caller.description, outcome);
  }
  caller.was_served = status.ok();
  if (status.ok()) ++counts_.responses;
}

// Most keys with a lease have their own names, so that they last until it ends.
EtcdOp EtcdClients::draw_put() {
  EtcdOp put{EtcdOp::Kind::kPut, {shared_etcd_key(world_.random(kEtcdSharedKeys))}};
  put.value = fmt::format("v{}", ++values_);
  put.prev_kv = world_.chance(50);
  if (world_.one_in(3)) put.lease = leases_.draw();
  if (put.lease != 0 && world_.chance(70)) {
    put.range.key = fmt::format("l/{}/{}", put.lease, world_.random(3));
  }
  return put;
}

EtcdRequest EtcdClients::draw_txn() {
  EtcdRequest txn{{draw_put()}};
  const std::string key = txn.ops[0].range.key;
  const int64_t seen_at = history_.head().revision - static_cast<int64_t>(world_.random(3));
  const EtcdKeys& seen = history_.at(std::max<int64_t>(seen_at, 1)).keys;
  txn.expected_mod = seen.contains(key) ? seen.at(key).mod_revision : 0;
  EtcdOp other{.kind = EtcdOp::Kind::kDelete, .range = draw_shared_range(world_), .prev_kv = true};
  if (world_.chance(50)) {
    other = {EtcdOp::Kind::kPut, {other.range.key}, fmt::format("v{}", ++values_)};
  }
  if (!other.range.contains(key)) txn.ops.push_back(std::move(other));
  if (world_.one_in(3)) txn.ops.push_back({.range = draw_etcd_range(world_)});
  return txn;
}

void EtcdClients::write(Caller& caller, const EtcdRequest& request) {
  const uint64_t number = ++writes_;
  open_writes_[number] = {request, history_.head().revision};
  const int64_t lease = request.ops[0].lease;
  const auto verdict = [this, number, lease, had_ended = leases_.has_ended(lease)](
                           Ending ending, const EtcdMessage& response) {
    const OpenWrite open = std::move(open_writes_.extract(number).mapped());
    if (ending == Ending::kNoLease && lease != 0) {
      leases_.seen_ended(lease, history_.head().revision);
      return true;
    }
    if (ending != Ending::kDone) return ending == Ending::kRefused;
    if (!open.request.expected_mod || response.number(etcd::field::txn::kSucceeded) != 0) {
      leases_.seen_alive(lease, had_ended);
    }
    return is_outcome(open, response);
  };
  call(caller, request.method(), request.encode(), verdict);
}

// A write either changes nothing at the revision of its response, or is alone in making it.
bool EtcdClients::is_outcome(const OpenWrite& write, const EtcdMessage& response) {
  const int64_t revision = response.revision();
  if (revision < write.sent_at_revision) return false;
  const EtcdRequest::Outcome idle = write.request.run(history_.at(revision).keys, revision);
  if (idle.changes.empty() && idle.fields == response.fields()) return true;
  if (revision == write.sent_at_revision) return false;
  const EtcdRequest::Outcome made = write.request.run(history_.at(revision - 1).keys, revision - 1);
  return made.changes == history_.at(revision).changes && made.fields == response.fields() &&
         acknowledged_.insert(revision).second;
}

void EtcdClients::read(Caller& caller) {
  EtcdOp range{.range = draw_etcd_range(world_)};
  if (world_.chance(50)) range.revision = history_.draw_revision();
  range.count_only = world_.one_in(6);
  if (!range.count_only) range.limit = static_cast<int64_t>(world_.random(4));
  range.descends = world_.one_in(4);
  range.serializable = world_.one_in(4);
  const EtcdRequest request{{range}};
  const auto verdict = [this, &caller, request](Ending ending, const EtcdMessage& response) {
    const EtcdOp& op = request.ops[0];
    const EtcdHistory::Position& sent = caller.sent;
    if (ending == Ending::kCompacted)
      return op.revision != 0 && op.revision < history_.head().floor;
    if (ending == Ending::kFuture) {
      return op.revision > (op.serializable && !must_succeed(caller) ? 0 : sent.revision);
    }
    if (ending != Ending::kDone) return ending == Ending::kRefused;
    const int64_t revision = op.revision != 0 ? op.revision : response.revision();
    const bool is_stale = response.revision() < sent.revision || revision < sent.floor;
    if (revision < response.revision()) ++counts_.old_reads;
    return (op.serializable || !is_stale) && revision <= response.revision() &&
           response.revision() <= history_.head().revision &&
           request.run(history_.at(revision).keys, revision).fields == response.fields();
  };
  call(caller, request.method(), request.encode(), verdict);
}

// Half of them are at a deletion, whose event must survive.
void EtcdClients::compact(Caller& caller) {
  const int64_t head = history_.head().revision;
  int64_t revision = std::max<int64_t>(1, head - static_cast<int64_t>(world_.random(20)));
  if (world_.chance(50)) {
    while (revision > 1 && history_.at(revision).changes.back().value) --revision;
  }
  asked_floors_.insert(revision);
  const auto verdict = [this, &caller, revision](Ending ending, const EtcdMessage&) {
    if (ending == Ending::kRefused) return true;
    const bool is_new = ending == Ending::kDone && revision > caller.sent.floor;
    return (is_new || ending == Ending::kCompacted) && revision <= history_.head().floor;
  };
  const bool is_physical = world_.chance(70);
  call(caller, "/etcdserverpb.KV/Compact", two_numbers(revision, is_physical ? 1 : 0), verdict);
}

void EtcdClients::grant(Caller& caller) {
  namespace field = etcd::field::lease;
  const int64_t id = leases_.new_id();
  const auto verdict = [this, &caller, id](Ending ending, const EtcdMessage& response) {
    if (ending != Ending::kDone) return ending == Ending::kRefused;
    leases_.granted(id, caller.sent);
    return response.number(field::kId) == id &&
           response.number(field::kTtl) == EtcdLeases::kTtlSeconds;
  };
  call(caller, "/etcdserverpb.Lease/LeaseGrant", two_numbers(EtcdLeases::kTtlSeconds, id), verdict);
}

void EtcdClients::keep_alive(Caller& caller, int64_t id) {
  const auto verdict = [this, &caller, id, had_ended = leases_.has_ended(id)](
                           Ending ending, const EtcdMessage& response) {
    if (ending != Ending::kDone) return ending == Ending::kRefused;
    const int64_t ttl_s = response.number(etcd::field::lease::kTtl);
    if (ttl_s == 0) {
      leases_.seen_ended(id, response.revision());
      return true;
    }
    leases_.seen_alive(id, had_ended);
    leases_.renewed(id, caller.sent);
    return ttl_s == EtcdLeases::kTtlSeconds;
  };
  call(caller, "/etcdserverpb.Lease/LeaseKeepAlive", two_numbers(id, 0), verdict);
}

void EtcdClients::revoke(Caller& caller, int64_t id) {
  leases_.revoking(id);
  const auto verdict = [this, id](Ending ending, const EtcdMessage& response) {
    if (ending != Ending::kDone && ending != Ending::kNoLease) return ending == Ending::kRefused;
    leases_.seen_ended(id,
                       ending == Ending::kDone ? response.revision() : history_.head().revision);
    return true;
  };
  call(caller, "/etcdserverpb.Lease/LeaseRevoke", two_numbers(id, 0), verdict);
}

// Values are unique, so a put can cause only one revision. Equal deletions cannot be told apart.
void EtcdClients::check_revisions() {
  for (int64_t revision = 2; revision <= history_.head().revision; ++revision) {
    if (acknowledged_.contains(revision)) continue;
    if (leases_.ends_with(revision)) {
      ++counts_.lease_ends;
      continue;
    }
    const EtcdChanges& changes = history_.at(revision).changes;
    const auto cause = std::ranges::find_if(open_writes_, [&](const auto& each) {
      const auto& [request, sent_at_revision] = each.second;
      return sent_at_revision < revision && request.ops[0].value == changes[0].value.value_or("") &&
             request.run(history_.at(revision - 1).keys, revision - 1).changes == changes;
    });
    if (cause == open_writes_.end()) {
      world_.violated("etcd's revision {} changes {} without a cause", revision, changes[0].key);
    }
    if (changes[0].value) open_writes_.erase(cause);
  }
  if (!asked_floors_.contains(history_.head().floor)) {
    world_.violated("nobody has asked etcd for a compaction at {}", history_.head().floor);
  }
}

}  // namespace kvorum::sim
