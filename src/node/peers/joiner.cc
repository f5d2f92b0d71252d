#include "node/peers/joiner.h"

#include <algorithm>
#include <utility>

#include "base/feature_level.h"
#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::server {

namespace {

constexpr size_t kWarningsRemembered = 64;

}  // namespace

Joiner::Joiner(Context context) : context_(std::move(context)) {
  thread_.host(*this);
}

void Joiner::stop() {
  stopping_.store(true);
  thread_.stop();
}

// Asking twice does no harm.
void Joiner::linked() {
  if (change_under_way_.exchange(false)) post_look();
}

void Joiner::leave(std::string why) {
  stopping_.store(true);
  context_.leave(std::move(why));
}

bool Joiner::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  bool look_due = false;
  for (Task& task : inbox_) {
    if (auto* request = std::get_if<Add>(&task)) {
      add(*request);
    } else {
      look_due = true;
    }
  }
  inbox_.clear();
  if (look_due && !stopping_.load()) look();
  return true;
}

void Joiner::add(Add& request) {
  const Answered<std::string> answer = context_.asker.ask(request.address, {"identify"});
  if (!answer) return request.done(false, "ERR " + answer.error().message);
  const Introduction other = parse_introduction(*answer);
  if (other.cluster != context_.cluster) {
    return request.done(
        false, fmt::format("ERR the node at {} is of another cluster: start it with an empty "
                           "folder and --join {}",
                           request.address, context_.self.peer_address));
  }
  replica::AddMember change{{other.node, request.address, other.client_address}, std::nullopt};
  const Answered<std::string> kind = context_.asker.ask(request.address, {"kind"});
  if (!kind && kind.error().kind != QuestionError::Kind::kUnknownQuestion) {
    return request.done(false, "ERR " + kind.error().message);
  }
  change.member.replica = kind == "replica";
  if (context_.state.feature_level.load().has_negotiation()) {
    change.supported_level = context_.asker.ask_levels(request.address).supported;
  }
  context_.raft.post(replica::RaftStage::Change{std::move(change), std::move(request.done)});
}

void Joiner::look() {
  const std::shared_ptr<const Members> known = context_.members();
  const raft::Member* member = raft::find_member(*known, context_.self.id);
  if (member == nullptr) return search(!told_to_be_member_ && !context_.listed.empty());
  if (known->size() > 1 && !std::exchange(looked_elsewhere_, true) && runs_elsewhere(*member)) {
    return leave(
        fmt::format("node {} runs at {} already, and this data folder is a copy of its own",
                    member->id, member->peer_address));
  }
  const raft::Member& self = context_.self;
  const bool moved = !self.peer_address.empty() && (member->peer_address != self.peer_address ||
                                                    member->client_address != self.client_address);
  search(false);
  if (stopping_.load()) return;
  if (moved) {
    if (!own_address_is_taken()) announce_addresses();
  } else if (member->site != self.site && context_.state.feature_level.load().has_sites()) {
    announce(replica::NameSite{self.id, self.site}, fmt::format("the site '{}'", self.site));
  }
}

// With `joins`, the nodes that it meets are asked to add this one.
void Joiner::search(bool joins) {
  using replica::AddressBook;
  const bool knows_leader = context_.state.leader_id.load() != 0;
  const auto begin = [&](AddressBook& book) { return book.begin_search(knows_leader); };
  if (!context_.addresses.with_book(begin)) return;
  while (!stopping_.load()) {
    const std::optional<std::string> address =
        context_.addresses.with_book([](AddressBook& book) { return book.next_address(); });
    if (!address) return;
    const Answered<Introduction> other =
        context_.asker.meet(*address, context_.cluster, context_.self);
    if (!other) {
      if (joins) trouble_at(*address, other.error().message);
    } else if (other->cluster != context_.cluster) {
      other_cluster_at(*address, other->cluster);
    } else if (other->node != context_.self.id) {
      context_.addresses.met(*address, other->node, other->links);
      // One request for each search is enough, because every member passes it on to the leader.
      if (joins && !other->links.empty()) joins = !ask_to_be_added(*address);
    }
  }
}

void Joiner::other_cluster_at(const std::string& address, const std::string& cluster) {
  if (std::ranges::find(context_.listed, address) == context_.listed.end()) return;
  if (warnings_.size() >= kWarningsRemembered || !warnings_.insert(address).second) return;
  log_warning(
      "--join is ignored for {0}: this node's data folder belongs to cluster {1}, but {0} is a "
      "member of cluster {2}. Find out which of them has the data that you need; the other one "
      "joins with an empty data folder (--data-dir)",
      address, context_.cluster, cluster);
}

// Returns whether the cluster has answered.
bool Joiner::ask_to_be_added(const std::string& address) {
  using Kind = QuestionError::Kind;
  replica::AddMember request{context_.self, std::nullopt};
  const FeatureLevel level = context_.asker.ask_levels(address).cluster;
  if (!level.has_sites() && request.member.replica) {
    trouble_at(address, fmt::format("a replica needs feature level {}, and that node is at {}: "
                                    "upgrade all members",
                                    kSites, level));
    return false;
  }
  if (!level.has_sites()) request.member.site.clear();
  // Members that do not know levels would mistake a request with a level for another one.
  if (level.has_negotiation()) request.supported_level = kFeatureLevelMax;
  Answered<std::string> added = context_.asker.ask(address, encode(request));
  // The node that was asked is joining too, and does not know the cluster's level yet.
  if (!added && !request.supported_level && added.error().kind == Kind::kLevelNeeded) {
    request.supported_level = kFeatureLevelMax;
    added = context_.asker.ask(address, encode(request));
  }
  told_to_be_member_ = added.has_value();
  if (added) return true;
  const QuestionError& why = added.error();
  if (why.kind == Kind::kRemoved) {
    leave("this node was removed from the cluster");
  } else if (why.kind == Kind::kTimedOut) {
    trouble_at(address,
               why.message + ", perhaps because the cluster has no leader: see RAFT MEMBERS there");
  } else {
    trouble_at(address, why.message);
  }
  return why.is_refusal();
}

void Joiner::trouble_at(const std::string& address, const std::string& why) {
  if (warnings_.size() >= kWarningsRemembered) warnings_.clear();
  if (warnings_.insert(address + why).second) {
    log_warning("joining at {}: {}; trying again", address, why);
  }
}

// Asks at the address that the cluster has for this node, where usually this process responds.
bool Joiner::runs_elsewhere(const raft::Member& self) const {
  if (self.peer_address.empty()) return false;
  const auto there = context_.asker.ask_known_member(self.peer_address, {"instance"});
  return there && *there != context_.instance && there->starts_with(fmt::format("{} ", self.id));
}

// Two members that advertise the same address would keep taking it from each other.
bool Joiner::own_address_is_taken() {
  const std::string& address = context_.self.peer_address;
  const std::shared_ptr<const Members> known = context_.members();
  const bool shared = std::ranges::any_of(*known, [&](const raft::Member& member) {
    return member.id != context_.self.id && member.peer_address == address;
  });
  if (!shared) return false;
  const Answered<std::string> there = context_.asker.ask_known_member(address, {"identify"});
  const raft::NodeId node = there ? parse_introduction(*there).node : raft::kNoNode;
  if (node == context_.self.id) return false;
  if (warnings_.insert("own address").second) {
    log_error(
        "this node advertises {}, but that is another member's address and does not lead here: "
        "correct raft.advertise",
        address);
  }
  return true;
}

void Joiner::announce(replica::AdminRequest request, const std::string& place) {
  if (change_under_way_.exchange(true)) return;
  log_info("telling the cluster that this node is at {}", place);
  auto done = [this](bool ok, const std::string& text) {
    if (!ok) log_warning("changing this node's address: {}", text);
    change_under_way_.store(false);
  };
  context_.raft.post(replica::RaftStage::Change{std::move(request), done});
}

void Joiner::announce_addresses() {
  announce(replica::MoveMember{context_.self}, context_.self.peer_address);
  if (context_.state.leader_id.load() != 0) return;
  // A leader of an older version does not search, so it still dials the old address. Any member
  // forwards the request.
  const replica::AdminWords request = encode(replica::AddMember{context_.self, std::nullopt});
  for (const raft::Member& link : context_.addresses.links()) {
    const auto linked = [&](const replica::AddressBook& book) { return book.is_linked(link.id); };
    if (link.id == context_.self.id || !context_.addresses.with_book(linked)) continue;
    if (stopping_.load() || context_.state.leader_id.load() != 0) return;
    if (context_.asker.ask_known_member(link.peer_address, request)) return;
  }
}

}  // namespace kvorum::server
