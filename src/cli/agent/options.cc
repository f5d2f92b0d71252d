#include "cli/agent/options.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/split.h"
#include "cli/agent/file_definitions.h"
#include "client/instance.h"

namespace kvorum::cli::agent {

namespace {

constexpr uint16_t kClientPort = 6379;

Status read_addresses(std::string_view flag, std::string_view list, bool allows_unix,
                      AgentFiles::Listeners& listeners) {
  if (list.empty()) return ok();
  listeners = {{}, false};
  if (list == "off") return ok();
  while (!list.empty()) {
    const Result<net::Address> address = net::parse_address(take_until(list, ','));
    if (!address) return fail("{}: {}", flag, address.error().message);
    if (address->is_unix() && !allows_unix) return fail("{}: write it as host:port", flag);
    listeners.addresses.push_back(*address);
  }
  return ok();
}

}  // namespace

std::optional<int> AgentOptions::parse(Arguments arguments, Flags& flags) {
  Result<CommandLine> taken =
      CommandLine::take_from(arguments, "advertise data-dir enable-script-checks");
  if (!taken) return flags.refuse(taken.error().message);
  consul = std::move(*taken);
  has_nodes = std::ranges::any_of(arguments, [](const std::string& word) {
    return word == "--nodes" || word.starts_with("--nodes=");
  });
  client.add_to(flags);
  flags.add("--config-dir", &consul.paths, "Folder with Consul's .json and .hcl files");
  flags.add("--config-file", &consul.paths,
            "One such file; files and folders are read in the order of their flags");
  flags.add("--check-config", &only_checks, "Check the files and flags, and exit");
  flags.add("--list-settings", &lists_settings,
            "Print how the agent treats each of Consul's settings and flags, and exit");
  flags.add("--data-dir", &data_dir,
            "Folder that keeps the registrations; otherwise the files' data_dir, or agent-data");
  flags.add("--node-name", &node_name, "Name of this machine's node; otherwise the host name");
  flags.add("--advertise", &advertise,
            "Address of this machine; otherwise the one from which it reaches the cluster");
  flags.add("--http", &http,
            "Addresses for Consul's API, separated by commas, or off; otherwise 127.0.0.1:8500");
  flags.add("--dns", &dns,
            "Addresses for Consul's DNS, separated by commas, or off; otherwise 127.0.0.1:8600");
  flags.add("--hosts", &hosts, "Host name under which programs on this machine may call the API");
  flags.add("--enable-script-checks", &enables_scripts,
            "Run the script checks in the files; those in requests are always refused");
  flags.add("--check-ca-file", &check_ca_file,
            "Certificate authorities that checks trust instead of the system's (PEM)");
  return flags.parse(arguments);
}

Result<AgentFiles> AgentOptions::load_files() const {
  Result<AgentFiles> files = load_agent_files(consul);
  if (!files) return files;
  if (!data_dir.empty()) files->data_dir = data_dir;
  if (files->data_dir.empty()) files->data_dir = "agent-data";
  if (!node_name.empty()) files->node_name = node_name;
  if (!advertise.empty()) {
    if (!net::resolve({advertise, 0, {}}, true) && !client::is_plain_name(advertise)) {
      return fail("--advertise: write an IP address or a host name, without a port");
    }
    if (advertise == "0.0.0.0" || advertise == "::") {
      return fail("--advertise: write the address at which other machines reach this one");
    }
    files->advertise_address = advertise;
  }
  files->enables_scripts |= enables_scripts;
  const Status valid = read_addresses("--http", http, true, files->http_listeners).and_then([&] {
    return read_addresses("--dns", dns, false, files->dns_listeners);
  });
  if (!valid) return tl::unexpected(valid.error());
  return files;
}

Result<client::Remote> AgentOptions::make_client(const AgentFiles& files) const {
  ClientOptions options = client;
  if (options.db != 0) return fail("--db: the registry is in database 0; remove the flag");
  if (!has_nodes && !files.join_hosts.empty()) {
    options.nodes.clear();
    for (const std::string& host : files.join_hosts) {
      if (!options.nodes.empty()) options.nodes += ',';
      options.nodes += net::Address{host, kClientPort, {}}.text();
    }
  }
  options.tls.enabled |= files.requires_tls_to_servers;
  if (options.tls.in_use() && options.tls.ca_file.empty()) options.tls.ca_file = files.ca_file;
  const std::string& token =
      files.tokens.agent.empty() ? files.tokens.default_token : files.tokens.agent;
  if (options.user.empty() && options.password_file.empty() && !token.empty() &&
      std::getenv("KVORUM_PASSWORD") == nullptr) {
    consul::Token login = token_in(token);
    client::CredentialSources sources;
    sources.user = std::move(login.user);
    sources.password = std::move(login.password);
    sources.report = [](std::string_view) {};
    const Status opened = options.credentials->open(std::move(sources));
    if (!opened) return tl::unexpected(opened.error());
  }
  return options.make_client();
}

}  // namespace kvorum::cli::agent
