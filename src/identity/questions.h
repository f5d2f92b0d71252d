// Questions that a node asks at a peer port, outside of any link, and their answers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/feature_level.h"
#include "base/result.h"
#include "peer/ask_error.h"
#include "raft/types.h"

namespace kvorum::identity {

//   "empty"                    founding.h; a node with data answers with an error
//   "cluster"                  cluster id
//   "level"                    the cluster's feature level, and the highest that the node supports
//   "identify"                 cluster id, node id, client address
//   "instance"                 node id, and a random word for this process
//   "kind"                     "replica" or "learner": how the node wants to join
//   "site"                     its site
//   "meet" cluster id address  a line as for "identify", then the node id and peer address of each
//                              link. The arguments name the node that asks
//   "add" ...                  replica/members/admin_request.h
//   "standing", "promise" ..., "take-over" ...      promises.h
//   "lineage" ..., "given-up" ...                   other_clusters.h
using Words = std::vector<std::string>;

// Versions that do not know a question answer with an error that begins like this one.
inline constexpr std::string_view kUnknownQuestion = "ERR unknown question";
// The answer of an empty node to any question but "empty".
inline constexpr std::string_view kStillEmpty =
    "ERR that node has an empty data folder, and is looking for its cluster";

// Why a question has no answer.
struct QuestionError {
  enum class Kind : uint8_t {
    kSilence,
    kLate,
    kNoLeader,
    kUnavailable,  // not ready, another secret, or anything else that may pass
    // The node has refused the question itself.
    kUnknownQuestion,
    kEmpty,
    kRemoved,  // "add" named a node that was removed
    kRefused,
  };
  Kind kind = Kind::kUnavailable;
  std::string message;

  bool is_refusal() const { return kind >= Kind::kUnknownQuestion; }
};
using Answer = tl::expected<std::string, QuestionError>;

// On the wire, an error is only a text. No other function decides by its wording.
QuestionError classify_failure(peer::AskError error);
// `text` is an error message unless `ok`.
Answer answer_of(bool ok, std::string text);

bool is_question(const Words& words, std::string_view name, size_t size);
bool has_failed_as(const Answer& answer, QuestionError::Kind kind);
// Whether there is no answer, although the node's version may know the question.
bool is_missing(const Answer& answer);

struct Levels {
  FeatureLevel cluster;
  FeatureLevel supported;
};
// Both are 0 without an answer.
Levels parse_levels(const Answer& answer);

// What a node says about itself.
struct Introduction {
  std::string cluster;
  raft::NodeId node;
  std::string client_address;
  std::vector<raft::Member> links;
};
Introduction parse_introduction(const std::string& text);
// The end of the answer to "meet".
std::string links_text(const std::vector<raft::Member>& links);

}  // namespace kvorum::identity
