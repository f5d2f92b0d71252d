#include "cli/agent/agent.h"

#include <csignal>
#include <cstdlib>
#include <utility>

#include "base/logger.h"
#include "cli/agent/api_port.h"
#include "cli/agent/dns_port.h"
#include "cli/agent/file_definitions.h"
#include "cli/agent/options.h"
#include "cli/child.h"
#include "cli/init.h"
#include "cli/subcommands.h"
#include "frontend/consul/agents/claims.h"
#include "frontend/consul/agents/protocol.h"
#include "net/machine.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::chrono::milliseconds kLeavePatience{5000};
constexpr std::chrono::milliseconds kPolicyPeriod{30'000};
constexpr std::chrono::milliseconds kPolicyRetry{250};
constexpr uint32_t kAgentProbesMax = 256;
constexpr uint64_t kAgentDescriptors = 16'384;  // each blocking query takes two

std::string ports_of(const AgentFiles& files) {
  std::string text;
  for (const auto* list : {&files.http_addresses, &files.dns_addresses}) {
    for (const net::Address& address : *list) text += address.text() + " ";
  }
  return text;
}

class Agent {
 public:
  Agent(const AgentOptions& options, AgentFiles files, client::Remote remote,
        checks::Settings check_settings, StateFolder folder, SavedState state)
      : options_(options),
        files_(std::move(files)),
        check_settings_(std::move(check_settings)),
        cluster_(loop_, std::move(remote)),
        registrations_(loop_, check_settings_, std::move(folder), std::move(state)) {}

  Status start();
  int run();

 private:
  Status apply(AgentFiles files);
  Status reload();
  void check_policy();
  void on_signal();
  void stop(bool leaves);

  const AgentOptions& options_;
  AgentFiles files_;
  checks::Settings check_settings_;
  Signals signals_;  // before any thread starts
  net::EventLoop loop_;
  Cluster cluster_;
  Registrations registrations_;
  Publisher publisher_{loop_, cluster_, registrations_};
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
  SavedState& state = registrations_.state();
  // A node keeps its name when the machine gets another host name.
  if (!files_.node_name.empty() && files_.node_name != state.node_name) {
    registrations_.rename(files_.node_name);
  }
  if (Status applied = apply(files_); !applied) return applied;
  for (const net::Address& address : files_.http_addresses) {
    if (Status opened = api_.listen(address); !opened) return opened;
    log_info("Consul's API at {}{}", address.is_unix() ? "" : "http://", address.text());
  }
  for (const net::Address& address : files_.dns_addresses) {
    if (Status opened = dns_.listen(address); !opened) return opened;
    log_info("DNS at {}", address.text());
  }
  return ok();
}

Status Agent::apply(AgentFiles files) {
  for (const std::string& warning : files.warnings) log_warning("{}", warning);
  if (Status valid = dns_.configure(files.dns); !valid) return valid;
  if (Status valid = register_files(files, registrations_, check_settings_); !valid) {
    return dns_.configure(files_.dns).and_then([&] { return valid; });
  }
  const AgentFiles::Tokens& tokens = files.tokens;
  publisher_.configure(
      {!files.node_name.empty(), ports_of(files_), files.advertise_address, files.datacenter,
       files.node_meta,
       tokens.agent.empty() ? std::nullopt : std::optional(token_in(tokens.agent))});
  files.services = files.checks = {};
  files_ = std::move(files);
  policy_timer_.once({});
  return ok();
}

Status Agent::reload() {
  Status reloaded = options_.load_files().and_then([this](AgentFiles files) -> Status {
    const auto fixed = [](const AgentFiles& of) {
      return std::tuple(of.node_name, of.node_id, of.data_dir, of.ca_file, ports_of(of));
    };
    if (files.requires_tls_to_servers && !files_.requires_tls_to_servers) {
      return fail("the files now demand TLS to the members; restart the agent");
    }
    if (fixed(files) != fixed(files_)) {
      log_warning("the node's name and id, the folder, ca_file and the ports change at a restart");
    }
    files.node_name = files_.node_name;
    return apply(std::move(files));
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
    if (*signal == SIGHUP && !is_stopping_) reload().map_error([](const Error&) {});
    if (asks_to_stop(*signal)) stop(files_.leave_on_terminate && !is_stopping_);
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
  log_info("stopped");
  flush_logger();
  std::_Exit(status_);
}

}  // namespace

int run_agent(const Arguments& arguments) {
  AgentOptions options;
  Flags flags("agent", "Serves Consul's API and DNS to the programs of this machine.");
  options.add_to(flags);
  if (const auto status = flags.parse(arguments)) return *status;
  Result<AgentFiles> files = options.load_files();
  if (!files) return flags.refuse(files.error().message);
  Result<client::Remote> remote = options.make_client(*files);
  if (!remote) return flags.refuse(remote.error().message);
  Result<checks::Settings> settings = checks::Settings::unrestricted(options.check_ca_file);
  if (!settings) return flags.refuse(settings.error().message);
  settings->probes_max = kAgentProbesMax;
  fork_off_init();
  Result<StateFolder> folder = StateFolder::open(files->data_dir);
  if (!folder) return reported_exit_status(tl::unexpected(folder.error()));
  Result<SavedState> state = folder->load();
  if (!state) return reported_exit_status(tl::unexpected(state.error()));
  if (state->node_name.empty()) state->node_name = consul::agents::machine_host_name();
  if (!files->node_id.empty()) state->node_id = files->node_id;
  options.hosts.push_back(consul::agents::machine_host_name());
  net::raise_descriptor_limit(kAgentDescriptors, net::HardLimit::kKeep);
  // It reloads under nohup too.
  std::signal(SIGHUP, SIG_DFL);
  Agent agent(options, std::move(*files), std::move(*remote), std::move(*settings),
              std::move(*folder), std::move(*state));
  if (const Status started = agent.start(); !started) return reported_exit_status(started);
  return agent.run();
}

}  // namespace kvorum::cli::agent
