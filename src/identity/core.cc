#include "identity/core.h"

#include <utility>

#include "base/parse_number.h"

namespace kvorum::identity {

Core::Core(Options options, Stored stored) : context_(std::move(options), std::move(stored)) {
  if (!context_.stored.stopped.empty()) context_.stop(context_.stored.stopped);
}

void Core::observe(Facts facts) {
  context_.observe(std::move(facts));
  promises_.observed();
}

void Core::look() {
  if (!context_.runs()) return;
  if (is_empty()) return first_start_.look();
  others_.look();
  joiner_.look();
}

bool Core::holds_back() const {
  return is_empty() || is_stopping() || others_.listens_for_members();
}

void Core::add_member(Ticket ticket, const std::string& address) {
  joiner_.add(address, context_.replying(ticket));
}

void Core::take_over(Ticket ticket, TakeoverRequest request) {
  if (!request.yield_to.empty()) return others_.yield(ticket, request);
  takeover_.request(ticket, std::move(request));
}

void Core::members_changed(std::vector<raft::Member> members) {
  context_.book.configure(std::move(members));
}

void Core::set_linked(raft::NodeId node, bool up) {
  context_.book.set_linked(node, up);
  if (up) joiner_.linked();
}

void Core::heard_from_stranger(raft::NodeId node) {
  if (context_.book.heard_from_stranger(node)) joiner_.look();
}

std::optional<Rejection> Core::dialled_by(const Dialler& dialler) {
  return is_empty() ? std::nullopt : others_.dialled_by(dialler);
}

void Core::question(Ticket ticket, const Words& words) {
  const auto is = [&](std::string_view name, size_t size) {
    return is_question(words, name, size);
  };
  const Context::Next done = context_.replying(ticket);
  if (is_empty()) return done(first_start_.answer(words));
  if (is("lineage", 3) || is("given-up", 3)) return done(others_.answer(words));
  if (is("add", 4) || is("add", 5) || is("add", 7) || is("promise", 2) || is("take-over", 2)) {
    return change_on_request(words, done);
  }
  done(describe(words));
}

void Core::change_on_request(const Words& words, const Context::Next& done) {
  const Trust trust = context_.trust;
  if (trust == Trust::kNo) {
    return done(answer_of(false,
                          "ERR this cluster has users: set raft.secret or tls.peers on all nodes, "
                          "or upgrade all members"));
  }
  if (words[0] != "add") return promises_.answer(words, done);
  if (trust == Trust::kNotKnownYet) {
    return done(
        answer_of(false, "TRYAGAIN that node does not know yet whether the cluster has users"));
  }
  context_.change(replica::decode_admin_request(words), done);
}

Answer Core::describe(const Words& words) {
  const auto is = [&](std::string_view name) { return is_question(words, name, 1); };
  const raft::Member& self = context_.options.self;
  const std::string who = fmt::format("{} {} {}", context_.cluster(), self.id, self.client_address);
  if (is("cluster") && holds_back()) {
    return answer_of(false, "TRYAGAIN that node has just founded its cluster");
  }
  if (is("cluster")) return context_.cluster();
  if (is("empty") && !context_.facts().standing.hears_leader) {
    return answer_of(
        false,
        fmt::format("CLUSTERDOWN the node at {} has data, but no leader: see RAFT MEMBERS there",
                    self.peer_address));
  }
  if (is("identify")) return who;
  if (is("instance")) return joiner_.instance();
  if (is("kind")) return self.replica ? "replica" : "learner";
  if (is("site")) return self.site;
  if (is("level")) return fmt::format("{} {}", context_.facts().level, kFeatureLevelMax);
  if (is("standing")) return promises_.standing().encode();
  if (is_question(words, "meet", 4)) {
    if (words[1] == context_.cluster() && replica::is_address(words[3])) {
      context_.book.told(raft::NodeId(parse_number<uint64_t>(words[2]).value_or(0)), words[3]);
    }
    return who + "\n" + links_text(links());
  }
  return answer_of(false, fmt::format("{}; is the asker of a newer version?", kUnknownQuestion));
}

std::string not_a_member(raft::NodeId dialler) {
  return fmt::format(
      "node {} was removed from the cluster, or never was a member: to make it one, start it with "
      "an empty folder and --join",
      dialler);
}

}  // namespace kvorum::identity
