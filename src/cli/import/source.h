// Source: a database that `kvorum import` copies from. Main thread only.
// The importer claims the target, calls transfer(), verify() and finish(), and releases the target.
#pragma once

#include <algorithm>
#include <memory>
#include <string>

#include "base/result.h"
#include "cli/deadline.h"
#include "cli/import/progress.h"
#include "cli/import/report.h"
#include "cli/import/target.h"
#include "client/credentials.h"
#include "client/transport.h"

namespace kvorum::import {

namespace etcd {
class VersionedTarget;
}

struct SourceOptions {
  static constexpr std::string_view kPrefixMark = "?prefix=";

  // The parts of `location` before and after that mark.
  std::string place() const { return location.substr(0, location.find(kPrefixMark)); }
  std::string prefix() const {
    return location.substr(std::min(location.size(), place().size() + kPrefixMark.size()));
  }
  bool is_url() const { return place().find("://") != std::string::npos; }

  std::string location;  // a URL without user and password, or a file
  std::shared_ptr<client::Credentials> credentials = std::make_shared<client::Credentials>();
  cli::Millis timeout{60000};  // how long the source may be silent, or unreachable
  bool once = false;           // stop when caught up, without waiting for a signal
  bool no_verify = false;
  // Not null: the keys go into the database of etcd's API, so the source must be etcd.
  etcd::VersionedTarget* versioned = nullptr;
};

class Source {
 public:
  virtual ~Source() = default;

  // True if the source has databases and functions. Otherwise it fills the database given by --db.
  virtual bool has_databases() const = 0;
  // Only for a source that has databases.
  virtual Result<Footprint> footprint() { return Footprint(); }

  // False if an interrupted import has to start again with an empty target.
  virtual bool is_resumable(const Target&) const { return true; }

  // Copies the data, or resumes at target.position() if that is not empty, and follows changes.
  // Once progress.stop_requested() or `once` is true, it applies what the source has at that moment
  // and returns. Reconnects to the source when necessary. A failure leaves the import resumable.
  // Must call target.clear_if_replacing().
  virtual Status transfer(Target& target, Progress& progress, Report& report) = 0;

  // Compares both sides key by key, in both directions. Differences go to the report.
  virtual Status verify(Target& target, Progress& progress, Report& report) = 0;

  // The last step, with or without verification: for changes that would disturb the comparison.
  virtual Status finish(Target&, Progress&, Report&) { return ok(); }
};

}  // namespace kvorum::import
