#include "cli/agent/dns_port.h"

#include <utility>

#include "base/logger.h"
#include "cli/agent/file_definitions.h"
#include "frontend/consul/agents/protocol.h"
#include "frontend/http/request_text.h"

namespace kvorum::cli::agent {

namespace {

// Resolvers usually wait five seconds.
constexpr std::chrono::milliseconds kQueryPatience{3500};

}  // namespace

dns::Relay::Options relay_options_of(const AgentFiles::Dns& settings) {
  dns::Relay::Options options;
  options.recursors = settings.recursors;
  options.recursor_timeout = settings.recursor_timeout;
  options.shuffles_recursors = settings.shuffles_recursors;
  dns::ConsulDnsOptions& consul = options.consul;
  consul.domain = settings.domain;
  consul.alt_domain = settings.alt_domain;
  consul.service_ttl = settings.service_ttl;
  consul.node_ttl = settings.node_ttl;
  consul.only_passing = settings.only_passing;
  consul.enable_truncate = settings.enable_truncate;
  consul.udp_answer_limit = settings.udp_answer_limit;
  consul.a_record_limit = settings.a_record_limit;
  consul.has_recursors = !settings.recursors.empty();
  consul.additional_node_meta = settings.adds_node_meta;
  consul.soa = {settings.soa_refresh_s, settings.soa_retry_s, settings.soa_expire_s,
                settings.soa_min_ttl_s};
  return options;
}

DnsPort::DnsPort(Parts& parts)
    : parts_(parts),
      relay_(parts.loop, std::bind_front(&DnsPort::ask, this),
             [](std::string_view message) { log_warning("{}", message); }) {}

Status DnsPort::configure(const AgentFiles::Dns& settings) {
  const dns::Relay::Options options = relay_options_of(settings);
  Status configured = relay_.configure(options);
  if (configured) options_ = options.consul.encode();
  return configured;
}

void DnsPort::ask(std::string query, dns::ReplyLimit limit, dns::Relay::Done done) {
  if (parts_.is_unguarded()) return done(std::nullopt);
  http::Query parameters{{"options", options_}, {"bytes", std::to_string(limit.bytes_max)}};
  if (limit.tcp) parameters["tcp"] = "1";
  if (parts_.files.dns.allow_stale) parameters["stale"] = "1";
  const AgentFiles::Tokens& tokens = parts_.files.tokens;
  const std::string& token = tokens.dns.empty() ? tokens.default_token : tokens.dns;
  const auto call = calls_.emplace(calls_.end());
  *call = parts_.cluster.call(
      {.target = fmt::format("{}?{}", consul::agents::kDnsPath, http::format_query(parameters)),
       .token = token.empty() ? std::nullopt : std::optional(token_in(token)),
       .body = [bytes = std::move(query)] { return bytes; },
       .is_stale = parts_.files.dns.allow_stale,
       .reply_timeout = kQueryPatience,
       .patience = kQueryPatience},
      [this, call, then = std::move(done)](const Reply& reply) {
        if (reply.head.status == 403 && parts_.loop.now() >= silent_until_) {
          silent_until_ = parts_.loop.now() + std::chrono::minutes(1);
          log_warning("DNS answers SERVFAIL: {}", reply.body);
        }
        then(reply.head.status == 200 ? std::optional(reply.body) : std::nullopt);
        calls_.erase(call);
      });
}

}  // namespace kvorum::cli::agent
