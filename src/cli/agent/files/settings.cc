#include "cli/agent/files/settings.h"

#include <algorithm>
#include <map>

#include "base/split.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

namespace {

using enum Shape;

constexpr Setting honoured(std::string_view names, Shape shape, std::string_view text,
                           std::string_view flags = {}) {
  return {Treatment::kHonoured, names, shape, flags, text};
}

constexpr Setting refused(std::string_view names, Shape shape, std::string_view text,
                          std::string_view flags = {}) {
  return {Treatment::kRefused, names, shape, flags, text};
}

constexpr Setting critical(std::string_view names, std::string_view text) {
  return {Treatment::kCritical, names, kText, {}, text};
}

constexpr Setting no_effect(std::string_view text, std::string_view names,
                            std::string_view flags = {}) {
  return {Treatment::kNoEffect, names, kText, flags, text};
}

constexpr Setting kSettings[] = {
    // The node
    honoured("node_name", kText, "The node's name. After a change, the node is renamed", "node="),
    honoured("node_id", kText, "The node's id", "node-id="),
    honoured("node_meta", kTextMap, "The node's metadata", "node-meta="),
    honoured("datacenter", kText,
             "The agent warns if the cluster's consul.datacenter differs, and uses that one",
             "datacenter="),
    honoured("data_dir", kText,
             "Where the agent keeps its registrations. Of Consul's data there, it takes only the "
             "node's id",
             "data-dir="),
    honoured("advertise_addr", kText, "The node's address", "advertise="),
    honoured("bind_addr", kText,
             "The node's address, if advertise_addr is missing and this is not `0.0.0.0` or `::`",
             "bind="),
    honoured("advertise_addr_wan", kText, "The node's tagged address `wan`", "advertise-wan="),
    honoured("advertise_addr_ipv4", kText, "The node's tagged address lan_ipv4"),
    honoured("advertise_addr_ipv6", kText, "The node's tagged address lan_ipv6"),
    honoured("advertise_addr_wan_ipv4", kText, "The node's tagged address wan_ipv4"),
    honoured("advertise_addr_wan_ipv6", kText, "The node's tagged address wan_ipv6"),
    honoured("tagged_addresses", kTextMap, "Further tagged addresses of the node"),
    honoured("leave_on_terminate", kFlag, "Whether the node leaves the catalog on SIGTERM"),
    honoured("skip_leave_on_interrupt", kFlag, "Whether the node stays in the catalog on SIGINT"),
    honoured("server", kFlag,
             "By default, the node then stays after both signals. The agent warns that it is no "
             "member",
             "server"),

    // Its ports
    honoured("client_addr", kText,
             "Where the agent listens: IP addresses, separated by spaces. Both `0.0.0.0` and `::` "
             "mean all addresses of IPv4 and IPv6. The default is `127.0.0.1`",
             "client="),
    honoured("addresses.http", kText, "Replaces client_addr for HTTP. It may have `unix://` paths"),
    honoured("addresses.dns", kText, "Replaces client_addr for DNS"),
    honoured("ports.http", kPort, "8500 by default. -1 turns the port off", "http-port="),
    honoured("ports.dns", kPort, "8600 by default. -1 turns the port off", "dns-port="),
    honoured("unix_sockets.user", kText, "The owner of a unix socket, by name or number"),
    honoured("unix_sockets.group", kText, "The group of a unix socket, by name or number"),
    honoured("unix_sockets.mode", kText, "The permissions of a unix socket, in octal"),
    honoured("http_config.block_endpoints", kTexts, "Paths that begin with these get status 403"),
    honoured("http_config.allow_write_http_from", kTexts,
             "Callers from other networks may only read", "allow-write-http-from="),
    honoured("http_config.response_headers", kTextMap, "Are added to each reply"),

    // The cluster
    honoured("retry_join", kTexts,
             "The hosts of members, unless you give --nodes. The agent uses their port 6379",
             "retry-join="),
    honoured("start_join", kTexts, "The same as retry_join", "join="),
    honoured("acl.tokens.default acl_token", kText, "The token of callers who give none"),
    honoured("acl.tokens.agent acl_agent_token", kText, "The agent's own login"),
    honoured("acl.tokens.dns", kText, "The token of DNS queries"),
    honoured("acl.tokens.config_file_service_registration", kText,
             "The token of the services in the files that have none"),
    honoured("acl.enabled", kFlag, "Turns the two policies on"),
    honoured("acl_datacenter", kText, "Turns them on too, unless acl.enabled is given"),
    honoured("acl.default_policy acl_default_policy", kText,
             "With `deny`, the agent exits if the cluster lets callers without a token write its "
             "node. It serves nothing until it has checked that once"),
    honoured("acl.down_policy acl_down_policy", kText,
             "With `deny`, the agent refuses all callers while it cannot reach the cluster. "
             "Otherwise they keep the permissions that it last learned"),
    honoured("tls.internal_rpc.verify_outgoing tls.defaults.verify_outgoing verify_outgoing", kFlag,
             "The agent uses TLS to reach the members"),
    honoured("tls.internal_rpc.verify_server_hostname tls.defaults.verify_server_hostname "
             "verify_server_hostname",
             kFlag, "The same"),
    honoured("auto_encrypt.tls", kFlag, "The same. The agent warns that it fetches no certificate"),
    honoured("auto_config.enabled", kFlag, "The same. The agent warns that it fetches no settings"),
    honoured("tls.internal_rpc.ca_file tls.defaults.ca_file ca_file", kText,
             "The authority of the members' certificates"),

    // Checks
    honoured("enable_local_script_checks", kFlag, "Allows script checks in the files",
             "enable-local-script-checks"),
    honoured("enable_script_checks", kFlag,
             "The same. The agent warns that it allows none in requests", "enable-script-checks"),
    honoured("check_update_interval", kDuration,
             "How long a probe's new output may take to reach the catalog while its status stays "
             "the same. The default is 5 minutes, and a check that is not passing takes at most "
             "30 s"),
    honoured("check_output_max_size", kSize,
             "How many bytes of a check's output reach the catalog, up to 4 KiB",
             "check_output_max_size="),
    honoured("discard_check_output", kFlag, "No output reaches the catalog"),

    // DNS
    honoured("domain", kText, "The DNS domain", "domain="),
    honoured("alt_domain", kText, "A second domain", "alt-domain="),
    honoured("recursors", kTexts, "The name servers for other names", "recursor="),
    honoured("dns_config.recursor_timeout", kDuration, "How long to wait for each of them"),
    honoured("dns_config.recursor_strategy", kText, "Their order: `sequential` or `random`"),
    honoured("dns_config.service_ttl", kDurationMap, "The TTL for each service"),
    honoured("dns_config.node_ttl", kDuration, "The TTL of nodes"),
    honoured("dns_config.only_passing", kFlag, "Leaves out instances with a warning"),
    honoured("dns_config.allow_stale", kFlag, "Whether a member without a leader may answer"),
    honoured("dns_config.enable_truncate", kFlag, "Marks an answer over UDP that lacks records"),
    honoured("dns_config.udp_answer_limit", kCount, "The number of records without EDNS"),
    honoured("dns_config.a_record_limit", kCount, "The number of addresses in an answer"),
    honoured("dns_config.enable_additional_node_meta_txt", kFlag,
             "Whether a node's metadata accompany other answers"),
    honoured("dns_config.soa.refresh", kSize, "In the SOA record, in seconds"),
    honoured("dns_config.soa.retry", kSize, "The same"),
    honoured("dns_config.soa.expire", kSize, "The same"),
    honoured("dns_config.soa.min_ttl", kSize,
             "The same. Resolvers remember a missing name so long"),

    // The process
    honoured("log_level", kText, "`trace`, `debug`, `info`, `warn` or `err`", "log-level="),
    honoured("log_json", kFlag, "Each line of the log is JSON", "log-json"),
    honoured("log_file", kText,
             "Replaces standard error, if the agent can write it. In a folder, it is consul.log",
             "log-file="),
    honoured("log_rotate_bytes", kSize,
             "The size at which that file is rotated: 100 MiB by default", "log-rotate-bytes="),
    honoured("log_rotate_max_files", kCount, "How many older files stay: 5 by default",
             "log-rotate-max-files="),
    honoured("enable_syslog", kFlag, "The lines also go to the system's log", "syslog"),
    honoured("syslog_facility", kText, "Their facility: `LOCAL0` by default"),
    honoured("pid_file", kText, "Has the id of the process while it runs", "pid-file="),

    // The fields of services
    honoured("service.name", kText, "Required"),
    honoured("service.id", kText, "The name, by default"),
    honoured("service.address", kText, "The node's address, by default"),
    honoured("service.port", kSize, "The instance's port"),
    honoured("service.tags", kTexts, "The instance's tags"),
    honoured("service.enable_tag_override", kFlag,
             "Tags that were set through the catalog stay, until the agent's own tags change"),
    honoured("service.meta", kTextMap, "The instance's metadata"),
    honoured("service.weights.passing", kSize, "The weight in SRV records"),
    honoured("service.weights.warning", kSize, "The same, while a check warns"),
    honoured("service.tagged_addresses.address", kText, "A further address, below its tag"),
    honoured("service.tagged_addresses.port", kSize, "Its port"),
    honoured("service.token", kText, "The token with which the instance is published"),
    honoured("service.kind", kText,
             "A proxy or gateway is left out with a warning, because there is no service mesh"),

    // The fields of checks
    honoured("check.id check.check_id", kText, "The name, by default"),
    honoured("check.name", kText, "The id, by default"),
    honoured("check.notes", kText, "A text for people"),
    honoured("check.service_id", kText,
             "The instance that it checks. Otherwise it checks the node"),
    honoured("check.status", kText, "The first status: `critical` by default"),
    honoured("check.ttl", kDuration, "The instance must report within this time"),
    honoured("check.interval", kDuration, "The time between two probes"),
    honoured("check.timeout", kDuration, "The time that a probe may take"),
    honoured("check.http", kText, "The URL of an HTTP check"),
    honoured("check.method", kText, "Its method"),
    honoured("check.header", kTextsMap, "Its headers"),
    honoured("check.body", kText, "Its body"),
    honoured("check.disable_redirects", kFlag, "It follows no redirect"),
    honoured("check.tcp", kText, "The address of a TCP check"),
    honoured("check.tcp_use_tls", kFlag, "It must complete a TLS handshake"),
    honoured("check.grpc", kText, "The address of a gRPC check"),
    honoured("check.grpc_use_tls", kFlag, "It uses TLS"),
    honoured("check.tls_server_name", kText, "The name that the certificate must have"),
    honoured("check.tls_skip_verify", kFlag, "Any certificate is accepted"),
    honoured("check.args check.script_args", kTexts, "The program of a script check"),
    honoured("check.alias_service", kText,
             "The check has the status of this instance and its node"),
    honoured("check.alias_node", kText, "That node, if it is not this machine's"),
    honoured("check.success_before_passing", kCount, "How many probes in a row must pass"),
    honoured("check.failures_before_warning", kCount, "How many must fail until it warns"),
    honoured("check.failures_before_critical", kCount, "How many must fail until it is critical"),
    honoured(
        "check.deregister_critical_service_after", kDuration,
        "Removes the instance once the check has been critical for so long, at least a minute"),

    critical("check.docker_container_id", "Use a script check that runs `docker exec`"),
    critical("check.h2ping", "Use a gRPC or TCP check"),
    critical("check.udp", "Use a script check"),
    critical("check.os_service", "Use a script check"),

    refused("ports.https", kPort,
            "If ports.http is off. Serve HTTP on loopback or a unix socket, and put a TLS proxy in "
            "front of it. Otherwise it is named in a warning",
            "https-port="),
    refused("tls.https.verify_incoming tls.defaults.verify_incoming", kFlag,
            "With ports.https. Require the client certificates in a TLS proxy"),
    refused("verify_incoming", kFlag, "The same"),
    refused("verify_incoming_https", kFlag, "The same"),
    refused("partition", kText, "Unless it is `default`. Give each tenant a cluster"),
    refused("service.namespace", kText, "The same"),
    refused("service.partition", kText, "The same"),
    refused("check.script", kText, "As in Consul. Write `args` instead"),
    refused("service.socket_path", kText,
            "The service is left out, because it would get the node's address. The agent starts"),

    {Treatment::kFulfilled,
     "disable_update_check disable_anonymous_signature disable_remote_exec disable_coordinates "
     "disable_keyring_file disable_host_node_id",
     kFlag, "disable-keyring-file disable-host-node-id", "the agent never does that"},

    no_effect("kvorum has no gossip, and only TLS encrypts the traffic to the members",
              "encrypt gossip serf ports.serf retry_interval retry_max retry_join start_join "
              "rejoin reconnect advertise_reconnect protocol segment segments",
              "encrypt= join-wan= retry-join-wan= retry-interval= retry-interval-wan= retry-max= "
              "retry-max-wan= rejoin protocol= segment= serf-lan-bind= serf-lan-port= "
              "serf-wan-bind= serf-wan-port= serf-lan-allowed-cidrs= serf-wan-allowed-cidrs="),
    no_effect(
        "it is for Consul's servers, and the agent is no member of the cluster",
        "bootstrap autopilot raft performance ports.server non_voting_server read_replica rpc "
        "session_ttl_min server_rejoin_age_max license config_entries auto_config reporting "
        "default_query_time max_query_time discovery_max_stale audit cloud experiments",
        "bootstrap bootstrap-expect= dev non-voting-server read-replica raft-protocol= "
        "server-port= default-query-time= max-query-time="),
    no_effect("a cluster is one datacenter", "primary peering translate_wan_addrs locality",
              "primary-gateway="),
    no_effect(
        "kvorum has no service mesh",
        "connect ports.grpc ports.sidecar ports.expose addresses.grpc xds auto_encrypt "
        "enable_central_service_config default_intention_policy service.connect service.proxy",
        "grpc-port= grpc-tls-port="),
    no_effect("the agent has no web interface", "ui", "ui ui-dir= ui-content-path="),
    no_effect("the agent sends no telemetry, and has no routes for debugging",
              "telemetry enable_debug"),
    no_effect("the agent runs no handlers; use `kvorum watch`", "watches"),
    no_effect("the agent reads its files again on SIGHUP", "auto_reload_config",
              "auto-reload-config"),
    no_effect("the log is rotated by its size", "log_rotate_duration", "log-rotate-duration="),
    no_effect("the agent has no cache",
              "cache use_streaming_backend http_config.use_cache dns_config.use_cache "
              "dns_config.cache_max_age dns_config.max_stale"),
    no_effect("the agent has fixed limits",
              "limits http_config.max_header_bytes http_config.read_timeout "
              "http_config.read_header_timeout http_config.write_timeout http_config.idle_timeout "
              "disable_http_unprintable_char_filter check.output_max_size"),
    no_effect("names are always compressed, and there are no namespaces",
              "dns_config.disable_compression dns_config.prefer_namespace"),
    no_effect(
        "the cluster's users decide about permissions",
        "acl.policy_ttl acl.role_ttl acl.token_ttl acl.disabled_ttl acl.enable_key_list_policy "
        "acl.enable_token_replication acl.enable_token_persistence acl.msp_disable_bootstrap "
        "acl.tokens.initial_management acl.tokens.master acl.tokens.agent_recovery "
        "acl.tokens.agent_master acl.tokens.replication acl.tokens.managed_service_provider "
        "acl_agent_master_token acl_master_token acl_replication_token acl_ttl "
        "acl_enable_key_list_policy acl_enforce_version_8 enable_acl_replication"),
    no_effect("a check is published with the token of its service or of the agent", "check.token"),
    no_effect("give the agent its client certificate with --cert and --key",
              "cert_file key_file tls.defaults.cert_file tls.defaults.key_file "
              "tls.internal_rpc.cert_file tls.internal_rpc.key_file"),
    no_effect("checks present no certificate, and trust --check-ca-file",
              "enable_agent_tls_for_checks check.h2ping_use_tls check.shell"),
    no_effect(
        "the agent's own flags set up TLS",
        "tls_min_version tls_cipher_suites tls_prefer_server_cipher_suites ca_path server_name "
        "verify_incoming_rpc addresses.https tls.grpc tls.https tls.defaults.ca_path "
        "tls.defaults.tls_min_version tls.defaults.tls_cipher_suites tls.internal_rpc.ca_path "
        "tls.internal_rpc.tls_min_version tls.internal_rpc.tls_cipher_suites "
        "tls.internal_rpc.verify_incoming"),
};

constexpr std::string_view kSections =
    "acl acl.tokens addresses auto_config auto_encrypt dns_config dns_config.soa http_config ports "
    "tls tls.defaults tls.https tls.internal_rpc unix_sockets";

const Setting* row_with(std::string_view name, bool is_read) {
  const auto* row = std::ranges::find_if(kSettings, [&](const Setting& each) {
    return each.is_read() == is_read && is_among(name, each.names);
  });
  return row == std::end(kSettings) ? nullptr : row;
}

}  // namespace

std::span<const Setting> all_settings() {
  return kSettings;
}

const Setting* find_setting(std::string_view name) {
  if (const Setting* row = row_with(name, true)) return row;
  for (size_t end = name.size(); end != 0 && end != name.npos;
       end = name.find_last_of("._", end - 1)) {
    if (const Setting* row = row_with(name.substr(0, end), false)) return row;
  }
  return nullptr;
}

const Setting* find_field(std::string_view path, std::string_view field) {
  static const auto rows = [] {
    std::map<std::string, const Setting*> by_bare_name;
    for (const Setting& row : kSettings) {
      for (const std::string_view name : split(row.names, ' '))
        by_bare_name[bare_name(name)] = &row;
    }
    return by_bare_name;
  }();
  const auto found = rows.find(bare_name(fmt::format("{}.{}", path, field)));
  return found == rows.end() || field.find('.') != field.npos ? nullptr : found->second;
}

bool may_protect(std::string_view name) {
  return is_among(name.substr(0, name.find_first_of("._")), "acl tls verify http unix");
}

bool is_section(std::string_view name) {
  return is_among(name, kSections);
}

std::string warning_about(std::string_view source, std::string_view name, const Setting* row) {
  return fmt::format("{}: {} is ignored: {}", source, name,
                     row != nullptr ? row->text : "kvorum has no such setting");
}

std::string list_settings() {
  constexpr std::string_view kWords[] = {"honoured", "refused", "critical", "fulfilled", "ignored"};
  std::string lines;
  for (const Setting& row : kSettings) {
    lines += fmt::format("{}\t{}\t{}\t{}\n", kWords[static_cast<size_t>(row.treatment)], row.names,
                         row.flags, row.text);
  }
  return lines;
}

}  // namespace kvorum::cli::agent
