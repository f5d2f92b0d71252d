// ClusterSettings: takes the node's options and CONFIG SET into the cluster settings
// (command/settings/), and follows their values. Only loop 0 passes the values to the node's
// options, so an older value never replaces a newer one. Used by the loop's thread only.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/result.h"
#include "command/settings/settings_ledger.h"
#include "server/client/cluster/cluster_parts.h"
#include "server/session/session.h"
#include "server/settings/earlier_reports.h"
#include "server/settings/settings_log.h"
#include "state/cache/caches.h"

namespace kvorum::server {

class ClusterSettings {
 public:
  // Gets the reply in RESP2.
  using Done = std::function<void(std::string reply)>;

  // Create it before the node serves clients.
  explicit ClusterSettings(ClusterParts& loop);

  // Call this before commands run. So each loop logs the node's options ahead of its first write.
  void declare() {
    if (!is_declared() && loop_.context.node.state.leader_id.load() != 0) send_report();
  }
  // The same for a write that follows at once, and may have to wait for a leader.
  void declare_now() {
    if (!is_declared()) send_report();
  }
  bool is_declared() const {
    return std::min(notes_reported_, loop_.context.node.settings_progress.reported.load()) >=
           report_form_of(loop_.context.feature_level());
  }
  // Call this regularly.
  void tick();
  // Call this before commands run or changes are delivered. Cheap if nothing has changed.
  void refresh();

  // What the node's options are going to change. It applies here already, also without a leader.
  command::Settings pending(storage::View& view) const;
  command::Caches caches();
  // Gives the results of CONFIG GET the cluster's values.
  void show(std::vector<std::pair<std::string, std::string>>& options);

  // The part of a CONFIG SET that has to be logged. The error is its reply.
  Result<command::Settings> to_be_logged(const Session& session, command::Settings wanted);
  // Logs that part. `done` runs in the loop's thread as soon as the outcome is known. `session` is
  // null for a report of the node's own.
  void send(const command::Settings& wanted, const Session* session, Done done);
  // Behind a successful change. Calls `done` once all members and loops follow it.
  void spread(std::function<void()> done);
  // For loop 0. The same for this node alone.
  void adopt(std::function<void()> done);

  // These note what the node's files have, so that it is no edit at the next start. Call them after
  // the node has written its users, has loaded these users, or has run CONFIG REWRITE.
  Status note_saved_users();
  void note_loaded_users(const command::acl::StoredUsers& users);
  void note_rewrite();
  // Reply in `done`, so that a crash right after the reply does not lose the notes. If the node
  // cannot write, the command still succeeds, because its file is in place. tick() tries again.
  void log_notes(std::function<void()> done);

 private:
  command::SettingsReport make_report(storage::View& view) const;
  void send_report(std::function<void()> done = [] {});
  void renew_report();
  void note_reported(const command::SettingsReport& report, FeatureLevel level);
  void pass_to_options();
  void update_loops(std::function<void()> done);

  ClusterParts& loop_;
  const bool joins_;
  bool is_in_flight_ = false;
  // This loop's notes about the files, until the ledger has them (see SettingsReport).
  uint64_t saves_ = 0;
  command::Settings saved_;
  command::Settings rewritten_;
  ReportForm notes_reported_ = ReportForm::kOneCommand;
  // The shared version, the progress and whether the node was joining, when `values_` were read.
  std::optional<std::tuple<uint64_t, ReportForm, bool>> read_at_;
  command::Settings values_;  // without the users
  SettingsLog log_;
};

}  // namespace kvorum::server
