#include "identity/questions.h"

#include <sstream>
#include <utility>

#include "replica/members/administration.h"

namespace kvorum::identity {

namespace {

bool says_removed(const std::string& text) {
  std::string word;
  uint64_t node = 0;
  std::istringstream(text) >> word >> word >> node;
  return text == replica::removed_before(raft::NodeId(node));
}

QuestionError::Kind kind_of_failure(const peer::AskError& error) {
  using Kind = QuestionError::Kind;
  const std::string& text = error.message;
  if (error.kind == peer::AskError::Kind::kSilence) return Kind::kSilence;
  if (error.kind == peer::AskError::Kind::kLate) return Kind::kLate;
  if (text == kStillEmpty) return Kind::kEmpty;
  if (text.starts_with("CLUSTERDOWN")) return Kind::kNoLeader;
  if (text.starts_with(kUnknownQuestion)) return Kind::kUnknownQuestion;
  if (!text.starts_with("ERR")) return Kind::kUnavailable;
  return says_removed(text) ? Kind::kRemoved : Kind::kRefused;
}

}  // namespace

QuestionError classify_failure(peer::AskError error) {
  const QuestionError::Kind kind = kind_of_failure(error);
  return {kind, std::move(error.message)};
}

Answer answer_of(bool ok, std::string text) {
  if (ok) return text;
  return tl::unexpected(classify_failure(Error{std::move(text)}));
}

bool is_question(const Words& words, std::string_view name, size_t size) {
  return words.size() == size && words[0] == name;
}

bool has_failed_as(const Answer& answer, QuestionError::Kind kind) {
  return !answer && answer.error().kind == kind;
}

bool is_missing(const Answer& answer) {
  return !answer && answer.error().kind != QuestionError::Kind::kUnknownQuestion;
}

Levels parse_levels(const Answer& answer) {
  uint32_t cluster = 0;
  uint32_t supported = 0;
  std::istringstream(answer.value_or("")) >> cluster >> supported;
  return {FeatureLevel(cluster), FeatureLevel(supported)};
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

}  // namespace kvorum::identity
