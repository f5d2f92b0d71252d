#include "server/client/cluster/cluster_settings.h"

#include <memory>

#include "config/options.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/loops.h"
#include "server/reads/local_reader.h"
#include "server/reads/read_rules.h"
#include "server/session/authentication.h"
#include "server/settings/configured_users.h"
#include "server/settings/option_settings.h"
#include "server/writes/auditing.h"
#include "server/writes/disk_admission.h"

namespace kvorum::server {

namespace setting = command::setting;

ClusterSettings::ClusterSettings(ClusterParts& loop)
    : loop_(loop), joins_(loop.context.node.state.joining()), log_(loop.context) {}

// Reporting

command::SettingsReport ClusterSettings::make_report(storage::View& view) const {
  const NodeServices& node = loop_.context.node;
  const Config& started = node.settings.started();
  command::SettingsReport report{.node = node.identity.node.value(),
                                 .run = node.identity.run,
                                 .is_late = node.settings_progress.has_legacy_change.load(),
                                 .source = user_source_of(started, node.settings.has_file()),
                                 .options = given_settings(started, node.initial_users),
                                 .registry_prefixes = node.registry_prefixes,
                                 .serves_etcd = started.etcd.port != 0};
  report.imposes_users = report.source == command::UserSource::kRedis && !has_users_record(started);
  const bool is_held_back =
      !view.applied_state().configuration->level.is_served() ||
      command::CacheRules::read(view).value_or(command::CacheRules()).held_back;
  if (is_held_back && !started.given.cache_policy) report.options.erase(setting::kPolicy);
  return report;
}

// As in Redis, a dump is loaded whole before anything is evicted.
void ClusterSettings::send_report(std::function<void()> done) {
  const replica::NodeState& state = loop_.context.node.state;
  if (is_in_flight_ || state.loading.active() || state.loading.prepares() || state.joining() ||
      state.read_only.load()) {
    return done();
  }
  is_in_flight_ = true;
  send({}, nullptr, [this, then = std::move(done)](const std::string& /*reply*/) {
    is_in_flight_ = false;
    then();
  });
}

void ClusterSettings::send(const command::Settings& wanted, const Session* session, Done done) {
  NodeServices& node = loop_.context.node;
  const SettingsProgress& progress = node.settings_progress;
  FeatureLevel level;
  command::SettingsReport report;
  LoggedCommands commands;
  loop_.reader.look_at_shared([&](storage::View& view) {
    level = view.applied_state().configuration->level;
    report = make_report(view);
    commands.clear();
    if (!level.has_settings()) {
      commands = earlier_commands(node, view, joins_, wanted);
    } else if (!command::SettingsLedger::read(view).knows(report.node) &&
               (progress.began_below_floor || progress.reported.load() != ReportForm::kNone ||
                has_earlier_start(node, view))) {
      commands = earlier_commands(node, view, joins_, {});
    }
  });
  report.saves = saves_;
  report.saved = saved_;
  report.rewritten = rewritten_;
  report.wanted = wanted;
  if (level.has_settings()) commands.push_back({"settings", report.encode()});
  // The reply of the last command stands for all, unless an earlier one has failed.
  const auto error = std::make_shared<std::string>();
  const auto finish = [this, level, report = std::move(report), error,
                       then = std::move(done)](std::string_view reply) {
    if (!error->empty()) reply = *error;
    if (!reply.starts_with('-')) note_reported(report, level);
    then(std::string(reply));
  };
  if (commands.empty()) return finish("+OK\r\n");
  for (const std::vector<std::string>& words : commands) {
    OwnWrites::Done answered = [error](std::string_view reply) {
      if (reply.starts_with('-')) *error = reply;
    };
    if (&words == &commands.back()) answered = finish;
    if (session == nullptr) {
      loop_.cluster.writes().send(words, std::move(answered));
    } else {
      loop_.cluster.writes().send(words, std::move(answered), caller_of(*session),
                                  logged_author(node, *session));
    }
  }
}

void ClusterSettings::note_reported(const command::SettingsReport& report, FeatureLevel level) {
  NodeServices& node = loop_.context.node;
  SettingsProgress& progress = node.settings_progress;
  if (level.has_settings() || report.saves == progress.saves.load()) {
    update_earlier_record(node.settings.started(), level,
                          report.saves > 0 ? report.saved : report.options);
  }
  const ReportForm form = report_form_of(level);
  if (report.saves == saves_ && report.rewritten == rewritten_)
    notes_reported_ = std::max(notes_reported_, form);
  if (notes_reported_ == ReportForm::kOneCommand) {
    saves_ = 0;
    saved_.clear();
    rewritten_.clear();
  }
  for (ReportForm old = progress.reported.load(); old < form;) {
    if (progress.reported.compare_exchange_weak(old, form)) break;
  }
}

// The file is read after the save has got its number, so the highest number has the last content.
Status ClusterSettings::note_saved_users() {
  NodeServices& node = loop_.context.node;
  const uint64_t number = node.settings_progress.saves.fetch_add(1) + 1;
  const auto users = read_configured_users(*node.settings.snapshot(), node.table);
  if (!users) {
    return fail("the users were written, but a restart would undo later changes to them: {}",
                users.error().message);
  }
  saves_ = number;
  saved_ = given_users(*users);
  renew_report();
  return ok();
}

void ClusterSettings::note_loaded_users(const command::acl::StoredUsers& users) {
  saves_ = loop_.context.node.settings_progress.saves.fetch_add(1) + 1;
  saved_ = given_users(users);
  renew_report();
}

void ClusterSettings::note_rewrite() {
  rewritten_ = settings_of(loop_.context.config());
  renew_report();
}

// Both steps are posted, because no write may be sent while the outcome of another is handled.
void ClusterSettings::log_notes(std::function<void()> done) {
  loop_.context.mailbox.post_call([this, then = std::move(done)] {
    const replica::NodeState& state = loop_.context.node.state;
    if (is_declared() || state.leader_id.load() == 0 || state.log_blocked.load()) return then();
    is_in_flight_ = false;  // nothing tells of that report's outcome
    send_report([this, then] { loop_.context.mailbox.post_call(then); });
  });
}

// Later changes must follow the new report, so it does not wait for one that is in flight.
void ClusterSettings::renew_report() {
  notes_reported_ = ReportForm::kNone;
  is_in_flight_ = false;
}

void ClusterSettings::tick() {
  const replica::NodeState& state = loop_.context.node.state;
  if (!knows_the_cluster(state) || state.joining()) return;
  if (loop_.context.number == 0 || notes_reported_ != ReportForm::kOneCommand) declare();
  if (loop_.context.number != 0 || !is_declared()) return;
  refresh();
  log_.tick(values_, loop_.reader.view());
}

// Following

command::Settings ClusterSettings::pending(storage::View& view) const {
  const NodeServices& node = loop_.context.node;
  const raft::Configuration cluster = *view.applied_state().configuration;
  const ReportForm reported = node.settings_progress.reported.load();
  if (node.state.joining() || reported == ReportForm::kOneCommand) {
    return {};
  }
  const command::Settings current = command::read_settings(view, /*with_users=*/true);
  command::Settings changes;
  if (reported == ReportForm::kNone)
    changes = command::SettingsLedger::read(view).hear(make_report(view), current, cluster);
  if (const auto users = users_after_earlier_edits(node, view)) {
    for (const auto& [name, value] : current) {
      if (command::is_user_setting(name)) changes[name].clear();
    }
    for (auto& [name, value] : command::user_settings(*users)) changes[name] = std::move(value);
  }
  // Until the cluster has notifications, they are each node's own.
  if (!current.contains(setting::kNotify)) {
    changes[setting::kNotify] = loop_.context.config().watch.notify_keyspace_events.to_string();
  }
  return changes;
}

void ClusterSettings::refresh() {
  const NodeServices& node = loop_.context.node;
  const std::tuple now(node.state.shared_version.load(), node.settings_progress.reported.load(),
                       node.state.joining());
  if (now == read_at_ || node.state.loading.active()) return;
  read_at_ = now;
  command::Settings values;
  loop_.reader.look_at_shared([&](storage::View& view) {
    values = pending(view);
    std::erase_if(values, [](const auto& each) { return command::is_user_setting(each.first); });
    values.merge(command::read_settings(view, /*with_users=*/false));
  });
  if (node.state.joining()) values = settings_of(node.settings.started());
  values_ = std::move(values);
  if (loop_.context.number == 0) pass_to_options();
}

void ClusterSettings::pass_to_options() {
  const NotifyFlags letters = loop_.context.config().watch.notify_keyspace_events;
  const command::Settings shown = settings_of(loop_.context.config());
  const bool is_shown = std::ranges::all_of(shown, [this](const auto& each) {
    return each.first == setting::kPassword ||
           each.second == command::setting_in(values_, each.first);
  });
  if (is_shown) return;
  loop_.context.node.settings.adopt([this](Config& config) { store_settings(values_, config); });
  if (letters != loop_.context.config().watch.notify_keyspace_events) update_loops([] {});
}

command::Caches ClusterSettings::caches() {
  refresh();
  command::Caches caches = command::Caches::read(loop_.reader.view());
  caches.rules.options = command::changed_cache_options(caches.rules.options, values_);
  return caches;
}

void ClusterSettings::show(std::vector<std::pair<std::string, std::string>>& options) {
  std::optional<Config> shown;
  for (auto& [name, value] : options) {
    if (setting_name_of(name).empty()) continue;
    if (!shown) {
      refresh();
      shown = loop_.context.config();
      if (read_at_) store_settings(values_, *shown);
      if (loop_.context.feature_level().is_served() && read_at_) {
        shown->server.requirepass =
            command::setting_in(values_, setting::kPassword);  // stays hidden
      }
    }
    value = config::find_config_name(name)->value.config_text(*shown);
  }
}

// CONFIG SET

Result<command::Settings> ClusterSettings::to_be_logged(const Session& session,
                                                        command::Settings wanted) {
  if (wanted.empty()) return wanted;
  NodeServices& node = loop_.context.node;
  const replica::NodeState& state = node.state;
  // The transaction's writes are logged first.
  for (const char* name : {setting::kVersioned, setting::kSecret}) {
    if (session.running && wanted.contains(name)) {
      return fail("ERR set {} outside of a transaction", name);
    }
  }
  refresh();
  // Programs repeat their settings. A node that cannot write still confirms what it shows.
  const command::Settings& shown = read_at_ ? values_ : settings_of(loop_.context.config());
  const bool is_same = std::ranges::all_of(wanted, [&shown](const auto& each) {
    return each.first != setting::kPassword &&
           each.second == command::setting_in(shown, each.first);
  });
  const bool is_loading = state.loading.active() || state.loading.prepares();
  if (is_same && (is_loading || state.refuses_writes() || state.leader_id.load() == 0)) {
    return command::Settings();
  }
  if (is_loading) {
    return fail("{}", state.loading.refusal(state.applied_index.load(), node.clock.monotonic()));
  }
  const FeatureLevel level = loop_.context.feature_level();
  if (!level.has_settings()) node.settings_progress.has_legacy_change.store(true);
  command::Settings logged;
  for (auto& [name, value] : wanted) {
    if (level.has_settings() || name != setting::kVersioned) {
      logged[name] = std::move(value);
    } else if (value != command::setting_in(shown, name)) {
      return fail(
          "ERR {} needs feature level {}, and the cluster is at {}: upgrade every member first",
          name, first_level_with(&FeatureLevel::has_settings), level);
    }
  }
  if (!logged.empty() && state.joining()) return fail("{}", replica::kStillJoining);
  if (logged.contains(setting::kPassword) && state.refuses_writes()) {
    return fail("{}", why_writes_are_refused(state));
  }
  return logged;
}

void ClusterSettings::spread(std::function<void()> done) {
  const QueryWords question{query::kOptionSet,
                            std::to_string(loop_.context.node.state.applied_index.load())};
  loop_.cluster.scatter_gather().ask_others(
      question, [this, then = std::move(done)](const QueryWords&) {
        loop_.context.loops.post_to<ClusterParts>(
            0, [then](ClusterParts& first) { first.cluster.settings().adopt(then); });
      });
}

void ClusterSettings::adopt(std::function<void()> done) {
  read_at_.reset();  // the options may have got a value that the cluster has replaced since
  refresh();
  update_loops(std::move(done));
}

void ClusterSettings::update_loops(std::function<void()> done) {
  const auto listen = [](ClusterParts& loop) {
    loop.subscribers.update_listening();
    return char{};
  };
  loop_.context.loops.collect<ClusterParts, char>(
      loop_.context.number, listen, [then = std::move(done)](const std::vector<char>&) { then(); });
}

}  // namespace kvorum::server
