// ConsulDomain: answers a query for Consul's DNS (docs/reference/consul-dns.md) from the model of
// the registry. No I/O, and no need for the DNS port. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "base/result.h"

namespace kvorum::client {
class Registry;
struct Record;
}  // namespace kvorum::client

namespace kvorum::dns {

struct ConsulDnsOptions {
  struct Soa {
    bool operator==(const Soa&) const = default;

    uint32_t refresh_s = 3600;
    uint32_t retry_s = 600;
    uint32_t expire_s = 86'400;
    uint32_t min_ttl_s = 0;  // also the TTL of the record itself
  };

  // One line of printable ASCII without blanks. It leaves out `own_host`.
  std::string encode() const;
  // Also checks the values. Passes over the options of later versions.
  static Result<ConsulDnsOptions> decode(std::string_view line);
  // Fails if DNS cannot carry a domain or a TTL.
  Status check() const;
  bool operator==(const ConsulDnsOptions&) const = default;

  std::string domain = "consul";
  std::string alt_domain;
  std::string datacenter = "dc1";
  // By the name of a service. A name that ends with * matches as a prefix.
  std::map<std::string, std::chrono::seconds> service_ttl;
  std::chrono::seconds node_ttl{0};
  bool only_passing = false;
  bool enable_truncate = false;
  uint32_t udp_answer_limit = 3;
  uint32_t a_record_limit = 0;  // 0: none
  bool has_recursors = false;
  Soa soa{};
  // Answers for addresses and SRV have the nodes' TXT records in their additional section.
  bool additional_node_meta = true;
  // The address of the common node: that of the member which answers.
  std::string own_host = "127.0.0.1";
};

struct ReplyLimit {
  bool tcp = false;
  // Over UDP, the size that the query offers limits the reply too.
  uint16_t bytes_max = UINT16_MAX;
};

using MaySee = FunctionRef<bool(const client::Record&)>;

class ConsulDomain {
 public:
  ConsulDomain();
  ~ConsulDomain();

  // Both messages are without TCP's length. The reply is empty if the query deserves none. Names
  // outside the domains, and reverse lookups of unknown addresses, get REFUSED. `registry` must be
  // whole. `may_see` is asked about instances and the records of nodes.
  std::string answer(std::string_view query, ReplyLimit limit, const client::Registry& registry,
                     const ConsulDnsOptions& options, MaySee may_see);

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace kvorum::dns
