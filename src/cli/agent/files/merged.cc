#include "cli/agent/files/merged.h"

#include "base/letter_case.h"
#include "base/split.h"
#include "cli/agent/files/shapes.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::string_view kSections =
    "acl acl.tokens addresses auto_config auto_encrypt dns_config http_config ports tls "
    "tls.defaults tls.https tls.internal_rpc unix_sockets";

// What meaning.cc reads.
constexpr std::pair<Shape, std::string_view> kReadSettings[] = {
    {Shape::kText,
     "node_name node_id datacenter data_dir advertise_addr bind_addr client_addr addresses.http "
     "addresses.dns domain alt_domain partition acl.default_policy acl_default_policy "
     "acl_datacenter acl.tokens.default acl.tokens.agent acl.tokens.dns "
     "acl.tokens.config_file_service_registration acl_token acl_agent_token ca_file "
     "tls.defaults.ca_file tls.internal_rpc.ca_file unix_sockets.user unix_sockets.group "
     "unix_sockets.mode"},
    {Shape::kFlag,
     "server enable_script_checks enable_local_script_checks leave_on_terminate acl.enabled "
     "dns_config.only_passing dns_config.allow_stale dns_config.enable_truncate verify_incoming "
     "verify_incoming_https tls.defaults.verify_incoming tls.https.verify_incoming verify_outgoing "
     "verify_server_hostname tls.defaults.verify_outgoing tls.defaults.verify_server_hostname "
     "tls.internal_rpc.verify_outgoing tls.internal_rpc.verify_server_hostname auto_encrypt.tls "
     "auto_config.enabled"},
    {Shape::kPort, "ports.http ports.https ports.dns"},
    {Shape::kCount, "dns_config.udp_answer_limit dns_config.a_record_limit"},
    {Shape::kDuration, "dns_config.node_ttl"},
    {Shape::kTexts,
     "retry_join start_join recursors http_config.block_endpoints "
     "http_config.allow_write_http_from"},
    {Shape::kTextMap, "node_meta"},
    {Shape::kDurationMap, "dns_config.service_ttl"}};

// If these are true, they ask for what the agent does anyway.
constexpr std::string_view kFulfilledSettings =
    "disable_update_check disable_anonymous_signature disable_remote_exec disable_coordinates "
    "disable_keyring_file";

// Each is a name, or the beginning of names before _ or a dot.
constexpr std::pair<std::string_view, std::string_view> kIgnoredSettings[] = {
    {"kvorum has no gossip",
     "encrypt gossip serf ports.serf retry_interval retry_max retry_join start_join rejoin "
     "reconnect advertise_reconnect advertise_addr translate_wan_addrs protocol segment segments"},
    {"it is for Consul's servers",
     "bootstrap autopilot raft performance ports.server primary non_voting_server read_replica rpc "
     "session_ttl_min server_rejoin_age_max peering license config_entries auto_config"},
    {"kvorum has no service mesh",
     "connect ports.grpc ports.sidecar ports.expose addresses.grpc enable_central_service_config "
     "xds auto_encrypt"},
    {"the agent has no web interface", "ui"},
    {"the agent sends no telemetry", "telemetry"},
    {"the agent runs no handlers; use `kvorum watch`", "watches"},
    {"the agent logs to standard error", "log syslog enable_syslog"},
    {"the cluster's users decide about permissions", "acl"},
    {"give the agent its client certificate with --cert and --key",
     "cert_file key_file tls.defaults.cert_file tls.defaults.key_file tls.internal_rpc.cert_file "
     "tls.internal_rpc.key_file"},
    {"the agent's own flags set up TLS", "tls ca_path server_name verify addresses.https"}};

std::string_view why_ignored(std::string_view name) {
  for (size_t end = name.size(); end != 0 && end != name.npos;
       end = name.find_last_of("._", end - 1)) {
    for (const auto& [reason, names] : kIgnoredSettings) {
      if (is_among(name.substr(0, end), names)) return reason;
    }
  }
  return "kvorum has no such setting";
}

}  // namespace

Status Merged::add(const std::string& file, const Json& settings,
                   std::vector<std::string>& warnings) {
  return add_section(file, "", settings, warnings).map_error([&](const Error& error) {
    return Error{fmt::format("{}: {}", file, error.message)};
  });
}

Status Merged::add_section(const std::string& file, const std::string& prefix, const Json& section,
                           std::vector<std::string>& warnings) {
  for (const auto& [key, value] : section.get_ref<const Json::object_t&>()) {
    const std::string name = prefix + lower_case(key);
    if (value.is_null() || is_among(name, "service services check checks")) continue;
    const auto* row = std::ranges::find_if(kReadSettings,
                                           [&](auto& each) { return is_among(name, each.second); });
    if (is_among(name, kSections)) {
      const auto blocks = blocks_in(name, value);
      if (!blocks) return tl::unexpected(blocks.error());
      for (const Json* block : *blocks) {
        if (Status added = add_section(file, name + '.', *block, warnings); !added) return added;
      }
    } else if (row != std::end(kReadSettings)) {
      Result<Json> added = shaped(name, value, row->first);
      if (!added) return tl::unexpected(added.error());
      Setting& known = settings_[name];
      if (known.value.is_null() || added->is_primitive()) {
        known.value = std::move(*added);
      } else if (added->empty()) {
        continue;
      } else if (added->is_array()) {
        for (Json& element : *added) known.value.push_back(std::move(element));
      } else {
        known.value.update(*added);
      }
      known.origin = fmt::format("{}: {}", file, name);
    } else if (value != true || !is_among(name, kFulfilledSettings)) {
      warnings.push_back(fmt::format("{}: {} is ignored: {}", file, name, why_ignored(name)));
    }
  }
  return ok();
}

const Merged::Setting& Merged::find(std::string_view names) const {
  for (const std::string& name : split<std::string>(names, " ")) {
    const auto found = settings_.find(name);
    if (found == settings_.end()) continue;
    const auto* text = found->second.value.get_ptr<const std::string*>();
    if (text == nullptr || !text->empty()) return found->second;
  }
  return missing_;
}

const Json& Merged::value(std::string_view names) const {
  return find(names).value;
}

std::string Merged::text(std::string_view names) const {
  const Json& found = value(names);
  return found.is_null() ? "" : found.get<std::string>();
}

bool Merged::flag(std::string_view names, bool otherwise) const {
  const Json& found = value(names);
  return found.is_null() ? otherwise : found.get<bool>();
}

uint16_t Merged::number(std::string_view names, uint16_t otherwise) const {
  const Json& found = value(names);
  return found.is_null() ? otherwise : found.get<uint16_t>();
}

std::string Merged::origin(std::string_view names) const {
  return find(names).origin;
}

}  // namespace kvorum::cli::agent
