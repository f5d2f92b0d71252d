#include "cli/import/redis/shards.h"

#include <algorithm>

#include "base/key_slot.h"

namespace kvorum::import::redis {

namespace {

tl::unexpected<Error> slots_have_moved() {
  return fail(
      "the cluster is moving slots, or a master has changed; try again when it has settled");
}

}  // namespace

Status Shards::open(Server& member, const std::string& host, const SourceOptions& options) {
  host_ = host;
  auto owners = owners_of_slots(member);
  if (!owners) return tl::unexpected(owners.error());
  owners_ = std::move(*owners);
  const std::set<std::string> distinct(owners_.begin(), owners_.end());
  addresses_.assign(distinct.begin(), distinct.end());
  masters_.resize(addresses_.size());
  SourceOptions of_master = options;
  for (size_t i = 0; i < masters_.size(); ++i) {
    of_master.location =
        options.location.substr(0, options.location.find("://") + 3) + addresses_[i];
    if (Status opened = masters_[i].open_node(of_master); !opened) return opened;
  }
  return check_settled();
}

//   reply = [[first, last, [host, port, …], replica…] …]
Result<std::vector<std::string>> Shards::owners_of_slots(Server& member) const {
  const auto replies = member.read({{"CLUSTER", "SLOTS"}});
  if (!replies) return tl::unexpected(replies.error());
  const resp::Value& ranges = replies->front();
  if (ranges.is_error()) return fail("the source refuses CLUSTER SLOTS: {}", ranges.text);
  std::vector<std::string> owners(kSlots);
  for (const resp::Value& range : ranges.elements) {
    const Replies& parts = range.elements;
    if (parts.size() < 3 || parts[2].elements.size() < 2) continue;
    const std::string& host = parts[2].elements[0].text;
    const net::Address address{
        host.empty() ? host_ : host, static_cast<uint16_t>(parts[2].elements[1].integer), {}};
    const int64_t last = std::min(parts[1].integer, kSlots - 1);
    for (int64_t slot = std::max<int64_t>(parts[0].integer, 0); slot <= last; ++slot) {
      owners[static_cast<size_t>(slot)] = address.text();
    }
  }
  const auto orphans = std::ranges::count(owners, std::string());
  if (orphans > 0) return fail("{} slots of the cluster have no master; repair it first", orphans);
  return owners;
}

Status Shards::check_settled() {
  for (Server& master : masters_) {
    const auto owners = owners_of_slots(master);
    if (!owners) return tl::unexpected(owners.error());
    const auto nodes = master.read({{"CLUSTER", "NODES"}});
    if (!nodes) return tl::unexpected(nodes.error());
    const std::string& text = nodes->front().text;
    const bool migrates =
        text.find("->-") != std::string::npos || text.find("-<-") != std::string::npos;
    if (migrates || *owners != owners_) return slots_have_moved();
  }
  return ok();
}

size_t Shards::master_of(const Request& request) const {
  if (request[0] == "FUNCTION" || request[0] == "SCAN") return 0;
  const std::string& key = request[request[0] == "XINFO" ? 2 : 1];
  const std::string& owner = owners_[static_cast<size_t>(key_slot(key))];
  return static_cast<size_t>(std::ranges::lower_bound(addresses_, owner) - addresses_.begin());
}

Result<Replies> Shards::read(const Requests& requests) {
  Replies replies(requests.size());
  for (size_t master = 0; master < masters_.size(); ++master) {
    Requests share;
    std::vector<size_t> places;
    for (size_t i = 0; i < requests.size(); ++i) {
      if (requests[i][0] != "SELECT" && master_of(requests[i]) != master) continue;
      share.push_back(requests[i]);
      places.push_back(i);
    }
    if (share.empty()) continue;
    auto answers = masters_[master].read(share);
    if (!answers) return answers;
    for (size_t i = 0; i < places.size(); ++i) {
      resp::Value& reply = (*answers)[i];
      const auto begins_with = [&reply](std::string_view word) {
        return reply.text.starts_with(word);
      };
      constexpr std::string_view kRedirections[] = {"MOVED ", "ASK ", "CLUSTERDOWN ", "TRYAGAIN "};
      if (reply.is_error() && std::ranges::any_of(kRedirections, begins_with))
        return slots_have_moved();
      if (!replies[places[i]].is_error()) replies[places[i]] = std::move(reply);
    }
  }
  return replies;
}

Result<std::string> Shards::pin_process() {
  std::string all;
  for (Server& master : masters_) {
    Result<std::string> id = master.pin_process();
    if (!id) return id;
    all += *id;
  }
  return all;
}

Status Shards::scan(uint64_t db, const Target::VisitKeys& visit) {
  for (Server& master : masters_) {
    if (Status scanned = master.scan(db, visit); !scanned) return scanned;
  }
  return check_settled();
}

Result<KeyCounts> Shards::key_counts() {
  if (Status settled = check_settled(); !settled) return tl::unexpected(settled.error());
  KeyCounts all;
  for (Server& master : masters_) {
    auto counts = master.key_counts();
    if (!counts) return counts;
    for (const auto& [db, keys] : *counts) all[db] += keys;
  }
  return all;
}

}  // namespace kvorum::import::redis
