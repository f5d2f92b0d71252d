#include "node/peers/questions.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "replica/members/administration.h"
#include "replica/members/feature_levels.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kAskTimeout{2000};

bool says_removed(const std::string& text) {
  std::string word;
  uint64_t node = 0;
  std::istringstream(text) >> word >> word >> node;
  return text == replica::removed_before(raft::NodeId(node));
}

QuestionError::Kind kind_of_failure(const peer::AskError& error) {
  using Kind = QuestionError::Kind;
  const std::string& text = error.message;
  if (error.timed_out) return Kind::kTimedOut;
  if (text.starts_with("CLUSTERDOWN")) return Kind::kNoLeader;
  if (text.starts_with(kUnknownQuestion)) return Kind::kUnknownQuestion;
  if (text.starts_with(replica::kTooOldToJoin)) return Kind::kLevelNeeded;
  if (!text.starts_with("ERR")) return Kind::kUnavailable;
  return says_removed(text) ? Kind::kRemoved : Kind::kRefused;
}

}  // namespace

QuestionError classify_failure(peer::AskError error) {
  return {kind_of_failure(error), std::move(error.message)};
}

Introduction parse_introduction(const std::string& text) {
  std::istringstream lines(text);
  std::string first;
  std::getline(lines, first);
  Introduction introduction;
  uint64_t id = 0;
  std::istringstream(first) >> introduction.cluster >> id >> introduction.client_address;
  introduction.node = raft::NodeId(id);
  for (std::string peer_address; lines >> id >> peer_address;) {
    introduction.links.push_back({raft::NodeId(id), peer_address, ""});
  }
  return introduction;
}

std::string links_text(const std::vector<raft::Member>& links) {
  std::string text;
  for (const raft::Member& link : links) {
    if (!link.peer_address.empty()) text += fmt::format("{} {}\n", link.id, link.peer_address);
  }
  return text;
}

Asker::Asker(peer::Access access, const Certificates& certificates) : certificates_(certificates) {
  set_access(std::move(access));
}

void Asker::set_access(peer::Access access) {
  access_.store(std::make_shared<const peer::Access>(std::move(access)));
}

void Asker::level_is(FeatureLevel level) {
  const FeatureLevel known = level_.load();
  // A configuration may be rolled back, but every member supports its level.
  level_.store(known == kNoLevel ? level : std::max(known, level));
}

uint64_t Asker::oldest_version() const {
  return level_.load().has_secret_proofs() ? peer::kProtocolVersion : 1;
}

Answered<std::string> Asker::ask(const std::string& address, const std::vector<std::string>& words,
                                 uint64_t oldest_version) const {
  const auto access = this->access();
  if (access->closed()) {
    return tl::unexpected(
        QuestionError{.message = fmt::format("{}. To open it, {}", kWhyClosed, kHowToOpen)});
  }
  return peer::ask_member(address, access->secret, words, kAskTimeout, oldest_version,
                          certificates_.for_peers().get())
      .map_error(classify_failure);
}

Answered<std::string> Asker::ask(const std::string& address,
                                 const std::vector<std::string>& words) const {
  return ask(address, words, peer::kProtocolVersion);
}

Answered<std::string> Asker::ask_known_member(const std::string& address,
                                              const std::vector<std::string>& words) const {
  return ask(address, words, oldest_version());
}

Levels Asker::ask_levels(const std::string& address) const {
  uint32_t cluster = 0;
  uint32_t supported = 0;
  std::istringstream(ask(address, {"level"}).value_or("")) >> cluster >> supported;
  return {FeatureLevel(cluster), FeatureLevel(supported)};
}

Answered<Introduction> Asker::meet(const std::string& address, const std::string& cluster,
                                   const raft::Member& self) const {
  Answered<std::string> text =
      ask_known_member(address, {"meet", cluster, fmt::format("{}", self.id), self.peer_address});
  if (!text && text.error().kind == QuestionError::Kind::kUnknownQuestion) {
    text = ask_known_member(address, {"identify"});
    if (text) *text += "\n" + ask_known_member(address, {"members"}).value_or("");
  }
  if (!text) return tl::unexpected(text.error());
  return parse_introduction(*text);
}

}  // namespace kvorum::server
