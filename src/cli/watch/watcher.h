// Watcher: one mode of `kvorum watch`, driven by the loop in watch.cc. Main thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/watch/checked_file.h"
#include "cli/watch/feed.h"

namespace kvorum::cli {

struct WatchOptions {
  std::string pattern;  // with `copy`, a key
  bool json = false;
  std::string after;
  std::string state_file;
  bool copy = false;
  std::string template_file;
  std::string services_prefix = "services/";
  bool once = false;
  bool lenient = false;
  CheckedFileOptions file;
  bool env = false;
  std::string env_prefix;
  Millis grace{10000};
  Millis wait_min{100};
  Millis wait_max{2000};
  std::vector<std::string> command;
};

class Watcher {
 public:
  virtual ~Watcher() = default;

  // Called before each subscription, to read the keys. This and take() fail only if the feed does.
  virtual Status begin(Feed&) { return ok(); }
  // By default, a change of a value ends the subscription, so that begin() reads the keys again.
  // Changes that arrive meanwhile cost only one more read.
  virtual Status take(Feed& feed, const client::Event& event);
  // True ends the subscription too.
  virtual bool wants_to_read() const { return false; }
  // By default, ends the watch if the signal asks for it.
  virtual void take_signal(int number);

  // Work that does not need a node. Called in every turn of the loop, and at the latest when fd()
  // is readable or at due().
  virtual void maintain() {}
  virtual int fd() const { return -1; }
  virtual Deadline due() const { return kNever; }

  std::optional<int> exit_status() const { return exit_status_; }

 protected:
  void finish(int status) { exit_status_ = status; }
  void give_up(const Error& error);

 private:
  std::optional<int> exit_status_;
};

// Where --after and --state say to resume: an id, or "now".
Result<std::string> first_position(const WatchOptions& options);

// The options must outlive the watcher.
std::unique_ptr<Watcher> make_change_printer(const WatchOptions& options, std::string position);
std::unique_ptr<Watcher> make_copy_printer(const WatchOptions& options);
Result<std::unique_ptr<Watcher>> make_file_watcher(const WatchOptions& options);
std::unique_ptr<Watcher> make_program_watcher(const WatchOptions& options);

}  // namespace kvorum::cli
