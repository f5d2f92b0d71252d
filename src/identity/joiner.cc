#include "identity/joiner.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::identity {

namespace {

constexpr size_t kWarningsRemembered = 64;

}  // namespace

std::string Joiner::instance() const {
  return fmt::format("{} {:016x}", context_.self(), context_.options.random);
}

const raft::Member* Joiner::own_entry() const {
  return raft::find_member(context_.book.members(), context_.self());
}

// Asking twice does no harm.
void Joiner::linked() {
  if (std::exchange(change_under_way_, false)) look();
}

void Joiner::add(const std::string& address, const Context::Next& done) {
  const auto introduced = [this, address, done](const std::vector<Answer>& answers) {
    const auto failed = answers[0] ? std::ranges::find_if(answers, is_missing) : answers.begin();
    if (failed != answers.end()) return done(answer_of(false, "ERR " + failed->error().message));
    const Introduction other = parse_introduction(*answers[0]);
    if (other.cluster != context_.cluster()) {
      return done(answer_of(
          false, fmt::format("ERR the node at {} is of another cluster: start it with an empty "
                             "folder and --join {}",
                             address, context_.options.self.peer_address)));
    }
    replica::AddMember change{{other.node, address, other.client_address},
                              parse_levels(answers[3]).supported};
    change.member.replica = answers[1] == "replica";
    change.member.site = answers[2].value_or("");
    context_.change(std::move(change), done);
  };
  context_.ask_all(
      {{address, {"identify"}}, {address, {"kind"}}, {address, {"site"}}, {address, {"level"}}},
      introduced);
}

void Joiner::look() {
  look_due_ = looks_;
  if (!context_.runs() || std::exchange(looks_, true)) return;
  const raft::Member* entry = own_entry();
  joins_ = entry == nullptr && !told_to_be_member_ && !context_.options.listed.empty();
  if (entry != nullptr && context_.book.members().size() > 1 &&
      !std::exchange(looked_elsewhere_, true) && !entry->peer_address.empty()) {
    return check_not_a_copy(entry->peer_address);
  }
  begin_search();
}

// Asks at the address that the cluster has for this node, where usually this process responds.
void Joiner::check_not_a_copy(const std::string& address) {
  context_.ask(address, {"instance"}, [this, address](const Answer& there) {
    const raft::NodeId self = context_.self();
    if (!there || *there == instance() || !there->starts_with(fmt::format("{} ", self))) {
      return begin_search();
    }
    context_.leave(fmt::format(
        "node {} runs at {} already, and this data folder is a copy of its own", self, address));
  });
}

void Joiner::begin_search() {
  // Its raft.join may still be that of the cluster that it was detached from.
  if (context_.stored.identity->detached && context_.book.members().size() <= 1) return end_look();
  context_.book.begin_search(context_.facts().leader != raft::kNoNode) ? search() : end_look();
}

void Joiner::search() {
  const std::optional<std::string> next = context_.book.next_address();
  if (!next || !context_.runs()) return end_look();
  const raft::Member& self = context_.options.self;
  context_.ask(*next, {"meet", context_.cluster(), fmt::format("{}", self.id), self.peer_address},
               [this, address = *next](const Answer& answer) { met(address, answer); });
}

void Joiner::met(const std::string& address, const Answer& answer) {
  if (!answer) return pass_over(address, answer.error().message);
  const Introduction other = parse_introduction(*answer);
  if (other.cluster != context_.cluster()) other_cluster_at(address, other.cluster);
  if (other.cluster != context_.cluster() || other.node == context_.self()) return search();
  context_.book.met(address, other.node, other.links);
  if (!joins_ || other.links.empty()) return search();
  context_.ask(address, {"level"}, [this, address](const Answer& levels) {
    if (is_missing(levels)) return pass_over(address, levels.error().message);
    ask_to_be_added(address, parse_levels(levels).cluster);
  });
}

void Joiner::other_cluster_at(const std::string& address, const std::string& cluster) {
  others_.compare_at(address);
  if (std::ranges::count(context_.options.listed, address) == 0) return;
  if (warnings_.size() >= kWarningsRemembered || !warnings_.insert(address).second) return;
  log_warning(
      "--join is ignored for {0}: this node's data folder belongs to cluster {1}, but {0} is a "
      "member of cluster {2}. Find out which of them has the data that you need; the other one "
      "joins with an empty data folder (--data-dir)",
      address, context_.cluster(), cluster);
}

// One answer for each search is enough, because every member passes the request on to the leader.
void Joiner::ask_to_be_added(const std::string& address, FeatureLevel level) {
  if (level.is_known() && !level.is_served()) {
    return pass_over(address, fmt::format("that cluster is at feature level {}: upgrade all of its "
                                          "members before you add one",
                                          level));
  }
  const replica::AddMember request{context_.options.self, kFeatureLevelMax};
  context_.ask(address, encode(request), [this, address](const Answer& added) {
    told_to_be_member_ = added.has_value();
    if (!added) not_added_at(address, added.error());
    joins_ = !added && !added.error().is_refusal();
    search();
  });
}

void Joiner::not_added_at(const std::string& address, const QuestionError& why) {
  if (why.kind == QuestionError::Kind::kRemoved) {
    return context_.leave("this node was removed from the cluster");
  }
  if (why.kind != QuestionError::Kind::kLate) return warn(address, why.message);
  warn(address,
       why.message + ", perhaps because the cluster has no leader: see RAFT MEMBERS there");
}

void Joiner::pass_over(const std::string& address, const std::string& why) {
  if (joins_) warn(address, why);
  search();
}

void Joiner::warn(const std::string& address, const std::string& why) {
  if (warnings_.size() >= kWarningsRemembered) warnings_.clear();
  if (warnings_.insert(address + why).second) {
    log_warning("joining at {}: {}; trying again", address, why);
  }
}

void Joiner::end_look() {
  const raft::Member* entry = own_entry();
  if (entry != nullptr && context_.runs()) correct_configuration(*entry);
  looks_ = false;
  if (look_due_) look();
}

void Joiner::correct_configuration(const raft::Member& entry) {
  const raft::Member& self = context_.options.self;
  const Lineage& lineage = context_.lineage();
  if (!self.peer_address.empty() &&
      (entry.peer_address != self.peer_address || entry.client_address != self.client_address)) {
    if (questions_open_ == 0) check_own_address();
  } else if (entry.site != self.site) {
    announce(replica::NameSite{self.id, self.site},
             fmt::format("this node is at the site '{}'", self.site));
  } else if (context_.configuration().lineage.empty() && !lineage.ancestors.empty() &&
             context_.is_established()) {
    // The cluster was made at a lower feature level.
    announce(replica::NameLineage{lineage.text()},
             fmt::format("it descends from cluster {}", lineage.ancestors.back()));
  }
}

// Two members that advertise the same address would keep taking it from each other.
void Joiner::check_own_address() {
  const std::string& address = context_.options.self.peer_address;
  const bool shared = std::ranges::any_of(context_.book.members(), [&](const raft::Member& member) {
    return member.id != context_.self() && member.peer_address == address;
  });
  if (!shared) return announce_addresses();
  ++questions_open_;
  context_.ask(address, {"identify"}, [this, address](const Answer& there) {
    --questions_open_;
    if (there && parse_introduction(*there).node == context_.self()) return announce_addresses();
    if (!warnings_.insert("own address").second) return;
    log_error(
        "this node advertises {}, but that is another member's address and does not lead here: "
        "correct raft.advertise",
        address);
  });
}

void Joiner::announce_addresses() {
  const raft::Member& self = context_.options.self;
  announce(replica::MoveMember{self}, "this node is at " + self.peer_address);
}

void Joiner::announce(replica::AdminRequest request, const std::string& news) {
  if (std::exchange(change_under_way_, true)) return;
  log_info("telling the cluster that {}", news);
  context_.change(std::move(request), [this, news](const Answer& done) {
    if (!done) log_warning("telling the cluster that {}: {}", news, done.error().message);
    change_under_way_ = false;
  });
}

}  // namespace kvorum::identity
