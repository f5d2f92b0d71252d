// ConsulLookup: finds the records of a name in Consul's DNS, straight from the model of the
// registry. One thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "frontend/dns/consul/consul_names.h"
#include "frontend/dns/consul/sections.h"
#include "frontend/dns/consul/shuffler.h"
#include "frontend/dns/message.h"

namespace kvorum::dns {

class ConsulLookup {
 public:
  enum class Found : uint8_t { kRecords, kNoData, kNoName, kOtherDatacenter, kNotOurs };

  struct Scope {
    const client::Registry& registry;
    const ConsulDnsOptions& options;
    const ConsulDomains& domains;
    MaySee may_see;
    bool tcp;
    bool instance_details = true;  // the option dns.instance_details
  };

  // Prepares the records that continue `message`, which has at most answers so far. `name` is
  // that of the query, or the target of its last CNAME.
  Found find(const Scope& scope, const Query& query, std::string_view name, const Message& message);
  // After find(): whether an instance has the tag in the name, even one that is not served.
  bool names_tag() const { return names_tag_; }
  // After find(): the service that the name asks for, if any.
  const std::string& service() const { return service_; }
  // After find(): the target of the last CNAME, if Consul does not have that name.
  const std::string& open_alias() const { return open_alias_; }
  // Adds them to the message, and returns its code.
  uint16_t write(Message& message) const;

 private:
  using Section = Sections::Section;
  using Node = client::RegistryNode;

  // One name that is looked up. CNAMEs and the targets of SRV records lead to further ones.
  struct Step {
    std::string_view name;
    uint16_t type;
    Section section = Sections::kAnswer;
    unsigned depth = 0;
  };

  struct Host {
    std::string_view text;
    bool is_of_node;  // the address with which the instance's node is registered
  };

  Found resolve(const Step& step);
  Found find_reverse(const Step& step);
  Found find_node(const Step& step, std::string_view name);
  Found find_addresses(const Step& step, const ConsulName& name);
  Found find_ports(const Step& step, const ConsulName& name);
  // Visits the instances that are served. False if there are none.
  bool visit_served(const ConsulName& name, Shuffler::Visit visit);
  // Empty if DNS cannot carry the host. `address` has its bytes, unless it is a host name.
  std::string target_of(const client::Record& instance, const Host& host,
                        std::string_view address) const;

  bool add(const Step& step, uint16_t type, uint32_t ttl, std::string_view data);
  // True if the address is not of the type that is asked for, too.
  bool add_address(const Step& step, uint32_t ttl, std::string_view address);
  void add_alias(const Step& step, uint32_t ttl, const std::string& target);
  void add_meta(const Step& step, const Node& node, uint32_t ttl);
  void add_soa(Section section);
  void add_servers(Section section);

  bool sees(const Node& node) const;
  std::string_view host_of(const Node& node) const;
  // These two prefer the tagged addresses for the step's type.
  std::string_view host_for(const Step& step, const Node& node) const;
  Host host_for(const Step& step, const client::Record& instance) const;
  // <text>.<kind>.<datacenter>.<domain>, or nothing.
  std::string name_under(std::string_view kind, std::string_view text) const;
  uint32_t ttl_of(std::string_view service) const;
  uint32_t node_ttl() const;

  SystemClock clock_;
  Shuffler shuffler_;
  Sections sections_;
  // The rest belongs to one call of find().
  const Scope* scope_ = nullptr;
  std::string_view domain_;
  Found found_ = Found::kNotOurs;
  std::string service_;
  std::string open_alias_;
  bool names_tag_ = false;
  bool is_cut_ = false;  // answers were left out
  bool truncates_ = false;
  bool recurses_ = false;
};

}  // namespace kvorum::dns
