// Progress: tells the operator how far an import is, and notices SIGINT and SIGTERM.
// Main thread only. A second signal ends the process at once, which leaves the import resumable.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "cli/deadline.h"

namespace kvorum::import {

class Progress {
 public:
  Progress();
  // Inside a node, on any one thread: prints nothing and leaves signals alone. The observer returns
  // whether to go on.
  using Observer = std::function<bool(uint64_t percent)>;
  explicit Progress(Observer observer) : observer_(std::move(observer)) {}
  void set_percent(uint64_t percent) { percent_ = percent; }

  // Prints "<phase>: <details>" if the phase is new, and otherwise at most once a second.
  void show(std::string_view phase, std::string_view details);
  void copying(uint64_t keys);
  // `unit` is what the lag is measured in, such as "bytes" or "revisions".
  void following(uint64_t changes, uint64_t lag, std::string_view unit);

  // Does not wait. Sources ask several times a second.
  bool stop_requested();
  // The source does not finish its work after a signal.
  void stop_unfinished() { finishes_ = false; }

 private:
  Observer observer_;
  uint64_t percent_ = 0;
  std::string phase_;
  cli::Deadline next_line_{};
  bool stop_requested_ = false;
  bool finishes_ = true;
};

}  // namespace kvorum::import
