// Surveys: questions of a client loop to the loops of all members, such as who has subscribed to a
// channel. They need no leader. A member that does not answer in time is left out, and is not
// waited for again until it has answered. Used by the loop's thread only.
//
// They travel as notes, which older versions ignore:
//
//   ("survey" | "surveyed") loop number words        words = (length:varint bytes)*
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "peer/messages.h"
#include "raft/types.h"
#include "server/client/cluster/survey_answers.h"

namespace kvorum::server {

class ClientContext;
struct NodeServices;

bool is_survey_note(const peer::Request& request);
// Any thread. A node that serves no clients yet gives an empty answer.
void pass_survey_note(NodeServices& node, bool serves_clients, raft::NodeId from,
                      std::vector<std::string> note);

// Below kOneOrder, the answer to survey::kFlush must not overtake published messages, so it is one.
// No client can publish on this channel. Its text is `words`: member, loop and number.
inline constexpr std::string_view kFlushedChannel = "__watch__:flushed";
void note_flushed(ClientLoop& loop, std::string_view text);

// For a command of this client. Other members are only asked if it was checked against the
// cluster's users.
void survey_others(ClientContext& client, const SurveyWords& question, SurveyDone done);
// The same, with this node's answer first.
void survey_all(ClientContext& client, const SurveyWords& question, SurveyDone done);

class Surveys {
 public:
  explicit Surveys(ClientLoop& loop);

  // `done` may be called before this returns.
  void ask_others(const SurveyWords& question, SurveyDone done);
  void answered(raft::NodeId member, uint64_t number, SurveyWords words);
  // Call this regularly.
  void look_after();

 private:
  struct Open {
    std::set<raft::NodeId> missing;
    SurveyWords answers;
    Monotonic deadline{0};
    SurveyDone done;
  };

  void send(raft::NodeId member, uint64_t number, const SurveyWords& question);
  void finish(uint64_t number);

  ClientLoop& loop_;
  uint64_t next_number_;  // starts at random, because answers may outlive a restart
  std::map<uint64_t, Open> open_;
  std::set<raft::NodeId> silent_;
};

}  // namespace kvorum::server
