#include "cli/agent/agent.h"

#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "base/file_text.h"
#include "base/logger.h"
#include "cli/agent/alias_checks.h"
#include "cli/agent/api_port.h"
#include "cli/agent/dns_port.h"
#include "cli/agent/file_definitions.h"
#include "cli/agent/files/settings.h"
#include "cli/agent/former_nodes.h"
#include "cli/agent/listening.h"
#include "cli/agent/options.h"
#include "cli/child.h"
#include "cli/init.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "frontend/consul/agents/claims.h"
#include "frontend/consul/agents/protocol.h"
#include "net/machine.h"
#include "node/logger_setup.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::chrono::milliseconds kLeavePatience{5000};
constexpr std::chrono::milliseconds kPolicyPeriod{30'000};
constexpr std::chrono::milliseconds kPolicyRetry{250};
constexpr uint32_t kAgentProbesMax = 256;
constexpr uint64_t kAgentDescriptors = 16'384;  // each blocking query takes two

std::string ports_of(const AgentFiles& files) {
  std::string text;
  for (const auto* list : {&files.http_listeners.addresses, &files.dns_listeners.addresses}) {
    for (const net::Address& address : *list) text += address.text() + " ";
  }
  return text;
}

// A log that cannot be written must not leave the machine without its agent.
Status begin_logging(Config::Log log) {
  Status opened = set_up_logger(log);
  if (!opened && log.file.empty()) return opened;
  if (!opened) {
    log.file.clear();
    if (Status begun = set_up_logger(log); !begun) return begun;
    log_warning("log_file is ignored: {}", opened.error().message);
  }
  constexpr std::string_view kLevels[] = {"trace", "debug", "info", "warn", "err"};
  log_info("starting with log_level {}", kLevels[static_cast<size_t>(log.level)]);
  return ok();
}

// Other users' programs read it, whatever the umask is.
void write_pid(const std::string& path) {
  if (!(std::ofstream(path) << ::getpid() << std::flush) || ::chmod(path.c_str(), 0644) != 0) {
    log_warning("pid_file is ignored: cannot write {}", path);
  }
}

class Agent {
 public:
  Agent(const AgentOptions& options, AgentFiles files, client::Remote remote,
        checks::Settings check_settings, StateFolder folder, SavedState state, Signals& signals)
      : options_(options),
        files_(std::move(files)),
        check_settings_(std::move(check_settings)),
        signals_(signals),
        cluster_(loop_, std::move(remote), state.members),
        registrations_(loop_, check_settings_, std::move(folder), std::move(state)) {}

  Status start();
  int run();

 private:
  void take_name();
  Status apply(AgentFiles files, bool is_reload);
  Status reload();
  void check_policy();
  void on_signal();
  void stop(bool leaves);

  const AgentOptions& options_;
  AgentFiles files_;
  checks::Settings check_settings_;
  Signals& signals_;
  const std::string pid_file_ = files_.pid_file;
  net::EventLoop loop_;
  Cluster cluster_;
  Registrations registrations_;
  Publisher publisher_{loop_, cluster_, registrations_};
  AliasChecks aliases_{loop_, cluster_, registrations_};
  FormerNodes former_nodes_{loop_, cluster_, registrations_, publisher_};
  Permissions permissions_{loop_, cluster_, registrations_};
  Parts parts_{loop_,
               files_,
               options_.hosts,
               cluster_,
               registrations_,
               publisher_,
               permissions_,
               [this] { return reload(); },
               [this] { stop(true); },
               [this] {
                 return files_.denies_by_default &&
                        registrations_.state().is_cluster_open.value_or(true);
               }};
  ApiPort api_{parts_};
  DnsPort dns_{parts_};
  std::shared_ptr<Cluster::Call> policy_call_;
  bool is_stopping_ = false;
  int status_ = 0;
  net::Timer policy_timer_{loop_, [this] { check_policy(); }};
  net::Timer stop_timer_{loop_, [this] { loop_.stop(); }};
  net::SocketWatch signal_watch_{
      loop_, signals_.fd(), {true, false}, [this](auto) { on_signal(); }};
};

Status Agent::start() {
  publisher_.on_progress = [this] { registrations_.wake(kPublisherTopic); };
  publisher_.on_former_nodes = [this](std::vector<std::string> names) {
    former_nodes_.remove_all(std::move(names));
  };
  take_name();
  const auto open_api = [this](const net::Address& address) { return api_.listen(address); };
  const auto open_dns = [this](const net::Address& address) { return dns_.listen(address); };
  Status started = apply(files_, false);
  if (started)
    started = listen_on(files_.http_listeners, files_.unix_sockets, "Consul's API", open_api);
  if (started) started = listen_on(files_.dns_listeners, files_.unix_sockets, "DNS", open_dns);
  if (started && !pid_file_.empty()) write_pid(pid_file_);
  return started;
}

// A node that is named after its host keeps that name when the machine gets another.
void Agent::take_name() {
  SavedState& state = registrations_.state();
  const bool is_given = !files_.node_name.empty();
  if (!std::exchange(state.is_name_given, is_given) && !is_given) return;
  const std::string name = is_given ? files_.node_name : consul::agents::machine_host_name();
  if (name != state.node_name) registrations_.rename(name);
}

Status Agent::apply(AgentFiles files, bool is_reload) {
  if (Status valid = dns_.configure(files.dns); !valid) return valid;
  Status valid = register_files(files, registrations_, check_settings_, is_reload);
  for (const std::string& warning : files.warnings) log_warning("{}", warning);
  if (!valid) return dns_.configure(files_.dns).and_then([&] { return valid; });
  set_log_level(files.log.level);
  const AgentFiles::Tokens& tokens = files.tokens;
  publisher_.configure(
      {!files.node_name.empty(), ports_of(files_), files.advertise_address, files.datacenter,
       files.node_meta, files.tagged_addresses, files.outputs,
       tokens.agent.empty() ? std::nullopt : std::optional(token_in(tokens.agent))});
  files.services = files.checks = {};
  files_ = std::move(files);
  policy_timer_.once({});
  return ok();
}

Status Agent::reload() {
  Status reloaded = options_.load_files().and_then([this](AgentFiles files) -> Status {
    const auto fixed = [](const AgentFiles& of) {
      return std::tuple(of.node_name, of.node_id, of.data_dir, of.ca_file, ports_of(of),
                        of.unix_sockets.user, of.unix_sockets.group, of.unix_sockets.mode,
                        of.join_hosts, of.log.file, of.log.format, of.log.syslog, of.pid_file);
    };
    if (files.requires_tls_to_servers && !files_.requires_tls_to_servers) {
      return fail("the files now demand TLS to the members; restart the agent");
    }
    if (fixed(files) != fixed(files_)) {
      log_warning(
          "the node's name and id, the folder, the ports, the way to the members and the place of "
          "the log change at a restart");
    }
    files.node_name = files_.node_name;
    return apply(std::move(files), true);
  });
  if (reloaded) {
    log_info("reloaded the files");
  } else {
    log_error("the files were not reloaded: {}", reloaded.error().message);
  }
  return reloaded;
}

// The cluster counts as open if a caller without a token may write this machine's node.
void Agent::check_policy() {
  const consul::Token nobody;
  const std::string key = registrations_.keys().node_key();
  const auto judge = [this, nobody, key](bool is_answered) {
    policy_timer_.once(is_answered ? kPolicyPeriod : kPolicyRetry);
    if (!is_answered) return;
    const bool is_open =
        !permissions_.refusal_of(nobody) &&
        (permissions_.known_rights_to(nobody, key).value_or(0) & consul::agents::kMayWrite) != 0;
    if (std::exchange(registrations_.state().is_cluster_open, is_open) != is_open) {
      registrations_.save_soon();
    }
    if (!is_open || !files_.denies_by_default) return;
    log_error(
        "the files deny callers without a token, but the cluster's default user lets them write; "
        "give that user a password, or remove acl.default_policy");
    status_ = 1;
    stop(false);
  };
  policy_call_ = permissions_.ask(nobody, {key}, loop_.now(), judge);
  if (!policy_call_) judge(true);
}

void Agent::on_signal() {
  while (const std::optional<int> signal = signals_.next()) {
    if (*signal == SIGHUP) reopen_log_file();
    if (*signal == SIGHUP && !is_stopping_) reload().map_error([](const Error&) {});
    const bool leaves = (*signal == SIGTERM && files_.leaves_on_terminate) ||
                        (*signal == SIGINT && files_.leaves_on_interrupt);
    if (asks_to_stop(*signal)) stop(leaves && !is_stopping_);
  }
}

void Agent::stop(bool leaves) {
  is_stopping_ = true;
  stop_timer_.once(leaves ? kLeavePatience : std::chrono::milliseconds(0));
  if (leaves) publisher_.leave([this] { stop_timer_.once({}); });
}

// The dialer may be waiting for a member, so the process ends without it.
int Agent::run() {
  loop_.run();
  if (const Status saved = registrations_.save(); !saved) {
    log_error("{}", saved.error().message);
    status_ = 1;
  }
  registrations_.stop_checks();
  if (!pid_file_.empty()) ::unlink(pid_file_.c_str());
  log_info("stopped");
  flush_logger();
  std::_Exit(status_);
}

// It opens no port and no folder, so it can run beside an agent.
int check_config(AgentFiles files) {
  Status valid = check_definitions(files);
  if (valid) valid = relay_options_of(files.dns).consul.check();
  if (valid && std::ranges::any_of(files.http_listeners.addresses, &net::Address::is_unix)) {
    valid = check_owners(files.unix_sockets);
  }
  for (const std::string& warning : files.warnings) report(warning);
  if (!valid) return reported_exit_status(valid);
  return reported_exit_status(print_line(
      fmt::format("The configuration is valid (services: {}, further checks: {}, warnings: {})",
                  files.services.size(), files.checks.size(), files.warnings.size())));
}

// Members that were learned through other --nodes may be those of another cluster.
void note_given_members(const client::Remote& remote, SavedState& state) {
  std::string given;
  for (const net::Address& member : remote.nodes()) given += member.text() + " ";
  if (std::exchange(state.given_members, given) != given) state.members.clear();
}

}  // namespace

int run_agent(const Arguments& arguments) {
  AgentOptions options;
  Flags flags("agent", "Serves Consul's API and DNS to this machine. It takes Consul's flags too.");
  if (const auto status = options.parse(arguments, flags)) return *status;
  if (options.lists_settings) {
    return reported_exit_status(print_line(std::string(without_trailing_blanks(list_settings()))));
  }
  Result<AgentFiles> files = options.load_files();
  if (!files && options.only_checks) return reported_exit_status(tl::unexpected(files.error()));
  if (!files) return flags.refuse(files.error().message);
  Result<client::Remote> remote = options.make_client(*files);
  if (!remote) return flags.refuse(remote.error().message);
  Result<checks::Settings> settings = checks::Settings::unrestricted(options.check_ca_file);
  if (!settings) return flags.refuse(settings.error().message);
  if (options.only_checks) return check_config(std::move(*files));
  settings->probes_max = kAgentProbesMax;
  fork_off_init();
  Result<StateFolder> folder = StateFolder::open(files->data_dir);
  if (!folder) return reported_exit_status(tl::unexpected(folder.error()));
  Result<SavedState> state = folder->load();
  if (!state) return reported_exit_status(tl::unexpected(state.error()));
  if (state->node_name.empty()) state->node_name = consul::agents::machine_host_name();
  if (!files->node_id.empty()) state->node_id = files->node_id;
  note_given_members(*remote, *state);
  options.hosts.push_back(consul::agents::machine_host_name());
  net::raise_descriptor_limit(kAgentDescriptors, net::HardLimit::kKeep);
  // It reloads under nohup too.
  std::signal(SIGHUP, SIG_DFL);
  Signals signals;  // before any thread starts
  if (const Status begun = begin_logging(files->log); !begun) return reported_exit_status(begun);
  Agent agent(options, std::move(*files), std::move(*remote), std::move(*settings),
              std::move(*folder), std::move(*state), signals);
  const Status started = agent.start();
  flush_logger();
  return started ? agent.run() : reported_exit_status(started);
}

}  // namespace kvorum::cli::agent
