// AgentFiles: what the configuration files of a Consul agent say (docs/reference/agent-files.md).
// Any thread. Members have Consul's defaults; a text is empty if no file sets it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/agent/files/command_line.h"
#include "config/config.h"
#include "net/address.h"
#include "net/ip_network.h"

namespace kvorum::cli::agent {

struct AgentFiles {
  struct Tokens {
    std::string default_token;  // for requests without a token
    std::string agent;          // for the node's own records
    std::string dns;
    std::string registration;  // for definitions in the files without a token of their own
  };

  struct Dns {
    std::string domain = "consul";  // both in lower case, without a dot at either end
    std::string alt_domain;
    std::vector<std::string> recursors;  // host:port or [IPv6]:port
    // By the name of a service. A name that ends with * matches as a prefix.
    std::map<std::string, std::chrono::seconds> service_ttl;
    std::chrono::seconds node_ttl{0};
    bool only_passing = false;
    bool allow_stale = true;
    bool enable_truncate = false;
    uint32_t udp_answer_limit = 3;
    uint32_t a_record_limit = 0;  // 0: none
    std::chrono::milliseconds recursor_timeout{2000};
    bool shuffles_recursors = false;
    bool adds_node_meta = true;
    uint32_t soa_refresh_s = 3600;
    uint32_t soa_retry_s = 600;
    uint32_t soa_expire_s = 86'400;
    uint32_t soa_min_ttl_s = 0;
  };

  struct Listeners {
    std::vector<net::Address> addresses;  // empty if the port is off
    bool takes_both_families = true;      // on 0.0.0.0 and on ::
  };

  struct UnixSockets {
    std::string user;
    std::string group;
    std::optional<uint32_t> mode;
  };

  struct Http {
    std::vector<std::string> blocked_paths;  // prefixes
    std::vector<net::IpNetwork> writers;     // empty: all
    std::map<std::string, std::string> headers;
  };

  // What the catalog gets of the checks' outputs.
  struct Outputs {
    std::chrono::milliseconds update_interval = std::chrono::minutes(5);
    uint32_t bytes_max = UINT32_MAX;
  };

  struct Definition {
    std::string file;
    std::string service_id;  // empty for a check of the node
    std::string token;
    std::string body;  // JSON, as for PUT /v1/agent/service/register or /v1/agent/check/register
  };

  std::string node_name;
  std::string node_id;
  std::string datacenter;
  std::string data_dir;
  std::string advertise_address;  // an IP address, without brackets
  std::map<std::string, std::string> node_meta;
  std::map<std::string, std::string> tagged_addresses;  // besides those that follow from the above
  Listeners http_listeners{{{"127.0.0.1", 8500, {}}}};  // only these may be unix sockets
  Listeners dns_listeners{{{"127.0.0.1", 8600, {}}}};
  UnixSockets unix_sockets;
  Http http;
  std::vector<std::string> join_hosts;  // without ports and brackets
  Tokens tokens;
  bool enables_scripts = false;  // for the checks in these files, never for requests
  Outputs outputs;
  bool leaves_on_terminate = true;
  bool leaves_on_interrupt = true;
  // The caller must refuse to start unless the cluster, and its connection to it, honour these two.
  bool denies_by_default = false;
  bool requires_tls_to_servers = false;
  bool denies_without_cluster = false;
  std::string ca_file;  // of the servers' certificates
  Config::Log log;
  std::string pid_file;
  Dns dns;
  std::vector<Definition> services;
  std::vector<Definition> checks;
  std::set<std::string> proxies;      // the ids of the services that were left out
  std::vector<std::string> warnings;  // each begins with the name of a file
};

// A folder stands for its .json and .hcl files in the order of their names. Errors begin with the
// name of a file, and say what to do.
Result<AgentFiles> load_agent_files(const CommandLine& line);

}  // namespace kvorum::cli::agent
