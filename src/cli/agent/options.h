// AgentOptions: the command line of `kvorum agent`, which may also have Consul's flags. A flag
// outranks the agent's files.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/agent/files/agent_files.h"
#include "cli/client_options.h"

namespace kvorum::cli::agent {

struct AgentOptions {
  // As Flags::parse().
  std::optional<int> parse(Arguments arguments, Flags& flags);
  // Reads the files, and puts the flags into them.
  Result<AgentFiles> load_files() const;
  // The files fill in what the flags leave open.
  Result<client::Remote> make_client(const AgentFiles& files) const;

  ClientOptions client;
  bool has_nodes = false;
  CommandLine consul;
  std::string data_dir;
  std::string node_name;
  std::string advertise;
  std::string http;
  std::string dns;
  std::vector<std::string> hosts;
  std::string check_ca_file;
  bool enables_scripts = false;
  bool only_checks = false;
  bool lists_settings = false;
};

}  // namespace kvorum::cli::agent
