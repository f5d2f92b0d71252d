#include "server/client/cluster/surveys.h"

#include <chrono>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/parse_number.h"
#include "server/client/client_loop.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/loop_group.h"
#include "server/client/loop_notes.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kSurveyNote = "survey";
constexpr std::string_view kSurveyedNote = "surveyed";
constexpr std::chrono::seconds kSurveyPatience{1};

std::string pack_words(const SurveyWords& words) {
  std::string packed;
  for (const std::string& word : words) ByteWriter(packed).string(word);
  return packed;
}

// Empty if they are malformed.
SurveyWords unpack_words(std::string_view packed) {
  SurveyWords words;
  ByteReader reader(packed);
  while (reader.ok() && !reader.done()) words.emplace_back(reader.string());
  if (!reader.ok()) words.clear();
  return words;
}

}  // namespace

bool is_survey_note(const peer::Request& request) {
  if (request.id == 0 && is_loop_note(request.words)) return true;
  return request.id == 0 && request.words.size() == 4 &&
         (request.words[0] == kSurveyNote || request.words[0] == kSurveyedNote);
}

void pass_survey_note(NodeServices& node, bool serves_clients, raft::NodeId from,
                      std::vector<std::string> note) {
  if (is_loop_note(note)) return pass_loop_note(node, serves_clients, from, std::move(note));
  if (note[0] == kSurveyNote && note[3] == pack_words({survey::kFlush})) {
    const SurveyWords words{std::to_string(node.identity.node.value()), note[1], note[2]};
    return node.peers.send(from,
                           peer::PublishedMessage{std::string(kFlushedChannel), pack_words(words)});
  }
  if (note[0] == kSurveyNote) {
    auto answer = [&node, from, asker = note[1], number = note[2]](const SurveyWords& words) {
      node.peers.send(
          from, peer::Request{0, {std::string(kSurveyedNote), asker, number, pack_words(words)}});
    };
    if (!serves_clients) return answer({});
    return node.loops.loop(0).post_task([answer, packed = std::move(note[3])](ClientLoop& loop) {
      answer_survey(loop, unpack_words(packed), answer);
    });
  }
  const std::optional<uint32_t> asker = parse_number<uint32_t>(note[1]);
  const std::optional<uint64_t> number = parse_number<uint64_t>(note[2]);
  if (!serves_clients || !asker || *asker >= node.loops.size() || !number) return;
  node.loops.loop(*asker).post_task([from, number, packed = std::move(note[3])](ClientLoop& loop) {
    loop.cluster().surveys().answered(from, *number, unpack_words(packed));
  });
}

void note_flushed(ClientLoop& loop, std::string_view text) {
  const SurveyWords words = unpack_words(text);
  if (words.size() != 3 || words[1] != std::to_string(loop.number())) return;
  loop.cluster().surveys().answered(raft::NodeId(parse_number<uint64_t>(words[0]).value_or(0)),
                                    parse_number<uint64_t>(words[2]).value_or(0), {});
}

void survey_others(ClientContext& client, const SurveyWords& question, SurveyDone done) {
  if (!may_reach_other_nodes(client.session())) return done({});
  client.loop().cluster().surveys().ask_others(question, std::move(done));
}

void survey_all(ClientContext& client, const SurveyWords& question, SurveyDone done) {
  auto ask_here = [&loop = client.loop(), question, done = std::move(done)](SurveyWords others) {
    answer_survey(loop, question, [done, others = std::move(others)](SurveyWords words) {
      words.insert(words.end(), others.begin(), others.end());
      done(std::move(words));
    });
  };
  survey_others(client, question, std::move(ask_here));
}

Surveys::Surveys(ClientLoop& loop) : loop_(loop), next_number_(loop.node().identity.run) {}

void Surveys::ask_others(const SurveyWords& question, SurveyDone done) {
  if (!loop_.node().state.feature_level.load().has_one_server()) return done({});
  const uint64_t number = next_number_++;
  Open& survey = open_[number] = {{}, {}, loop_.now() + kSurveyPatience, std::move(done)};
  // Every subscription waits for these two.
  const bool hurries =
      !question.empty() && (question[0] == survey::kFlush || question[0] == survey::kApplied);
  for (const raft::NodeId member :
       loop_.node().peers.reached_members(hurries ? Audience::kNear : Audience::kAll)) {
    if (silent_.contains(member)) continue;
    survey.missing.insert(member);
    send(member, number, question);
  }
  if (survey.missing.empty()) finish(number);
}

void Surveys::send(raft::NodeId member, uint64_t number, const SurveyWords& question) {
  std::vector<std::string> note{std::string(kSurveyNote), std::to_string(loop_.number()),
                                std::to_string(number), pack_words(question)};
  loop_.node().peers.send(member, peer::Request{0, std::move(note)});
}

void Surveys::answered(raft::NodeId member, uint64_t number, SurveyWords words) {
  silent_.erase(member);
  const auto found = open_.find(number);
  if (found == open_.end() || found->second.missing.erase(member) == 0) return;
  std::ranges::move(words, std::back_inserter(found->second.answers));
  if (found->second.missing.empty()) finish(number);
}

void Surveys::finish(uint64_t number) {
  Open survey = std::move(open_.at(number));
  open_.erase(number);
  silent_.merge(survey.missing);
  survey.done(std::move(survey.answers));
}

void Surveys::look_after() {
  const auto unreached = [this](raft::NodeId member) {
    return !loop_.node().peers.reaches(member);
  };
  std::vector<uint64_t> over;
  for (auto& [number, survey] : open_) {
    std::erase_if(survey.missing, unreached);
    if (survey.missing.empty() || loop_.now() >= survey.deadline) over.push_back(number);
  }
  for (const uint64_t number : over) finish(number);
  std::erase_if(silent_, unreached);
  for (const raft::NodeId member : silent_) send(member, next_number_++, {});
}

}  // namespace kvorum::server
