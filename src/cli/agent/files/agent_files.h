// AgentFiles: what the configuration files of a Consul agent say (docs/reference/agent-files.md).
// Any thread. Members have Consul's defaults; a text is empty if no file sets it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/address.h"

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
  };

  struct Definition {
    std::string file;
    std::string token;
    std::string body;  // JSON, as for PUT /v1/agent/service/register or /v1/agent/check/register
  };

  std::string node_name;
  std::string node_id;
  std::string datacenter;
  std::string data_dir;
  std::string advertise_address;  // an IP address, without brackets
  std::map<std::string, std::string> node_meta;
  // Where to listen. Empty if the files turn that port off. Only HTTP may have unix sockets.
  std::vector<net::Address> http_addresses{{"127.0.0.1", 8500, {}}};
  std::vector<net::Address> dns_addresses{{"127.0.0.1", 8600, {}}};
  std::vector<std::string> join_hosts;  // without ports and brackets
  Tokens tokens;
  bool enables_scripts = false;  // for the checks in these files, never for requests
  bool leave_on_terminate = true;
  // The caller must refuse to start unless the cluster, and its connection to it, honour these two.
  bool denies_by_default = false;
  bool requires_tls_to_servers = false;
  std::string ca_file;  // of the servers' certificates
  Dns dns;
  std::vector<Definition> services;
  std::vector<Definition> checks;
  std::vector<std::string> warnings;  // each begins with the name of a file
};

// Reads the files in the given order. A folder stands for its .json and .hcl files in the order of
// their names. Errors begin with the name of a file, and say what to do.
Result<AgentFiles> load_agent_files(const std::vector<std::string>& files_and_folders);

}  // namespace kvorum::cli::agent
