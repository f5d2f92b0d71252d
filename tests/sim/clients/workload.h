// Workload: what clients do with one type of data, and checks of the answers. An acknowledged write
// must have taken effect once, one with an unknown outcome at most once, a refused one never.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "command/table.h"
#include "storage/store/store.h"

namespace kvorum::sim {

using Words = std::vector<std::string>;

enum class Fate : uint8_t { kOpen, kAcknowledged, kRefused };

// A write of a workload. If its outcome remains unknown, neither function is called.
struct Task {
  std::vector<Words> commands;   // several are a transaction
  bool may_fail = false;         // with an error of the command
  std::string permissions = {};  // of a restricted user, for its scripts
  std::string caller = {};       // an acl::Caller, if a user sends it
  uint64_t users_version = 0;    // under which its node has let that user in
  std::function<void(const Words& reply)> answered = [](const Words&) {};
  std::function<void()> refused = [] {};
};

class Workload {
 public:
  virtual ~Workload() = default;
  // A new random write, which the caller will send.
  virtual Task draw() = 0;
  // `ask` runs a command on the final state of a node.
  using Ask = std::function<Words(const Words& command)>;
  virtual void check_final_state(const Ask& ask) = 0;
};

// The strings, errors and numbers in a reply, without its structure.
Words words_in(std::string_view reply);
// The words in the reply of a command that reads.
Words answer(const command::CommandTable& table, storage::View& view, const Words& command);

// Elements begin with their number. Some are long, so that few of them make a collection large.
std::string element_text(uint64_t number);

}  // namespace kvorum::sim
