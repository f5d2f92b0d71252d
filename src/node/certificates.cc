#include "node/certificates.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/file_state.h"
#include "base/logger.h"
#include "config/client_ports.h"
#include "node/process_signals.h"

namespace kvorum::server {

namespace {

constexpr std::array<std::string_view, 4> kCertificateUses = {"clients", "peers", "http", "etcd"};
constexpr int64_t kCertificateDaySeconds = 86'400;
constexpr int64_t kCertificateWarningDays = 30;

net::TlsOptions server_tls(const Config::Tls& tls, ClientCertificates clients) {
  net::TlsOptions options{tls.cert_file, tls.key_file, tls.ca_file};
  if (clients == ClientCertificates::kOff) options.verify = net::TlsVerify::kOff;
  if (clients == ClientCertificates::kOptional) options.verify = net::TlsVerify::kOptional;
  options.version_1_2 = std::ranges::count(tls.protocols, "TLSv1.2") > 0;
  options.version_1_3 = std::ranges::count(tls.protocols, "TLSv1.3") > 0;
  options.key_password = tls.key_password;
  options.ca_folder = tls.ca_folder;
  options.ciphers = tls.ciphers;
  options.ciphersuites = tls.ciphersuites;
  return options;
}

net::TlsOptions peer_tls(const Config::Tls& tls) {
  net::TlsOptions options = server_tls(tls, ClientCertificates::kRequired);
  if (!tls.peer_cert_file.empty()) options.cert_file = tls.peer_cert_file;
  if (!tls.peer_key_file.empty()) options.key_file = tls.peer_key_file;
  options.ca_file = tls.peer_ca_file;
  options.ca_folder.clear();
  return options;
}

std::string state_of_files(const net::TlsOptions& options) {
  return file_state({options.cert_file, options.key_file, options.ca_file, options.ca_folder});
}

}  // namespace

Status Certificates::configure(const Config& config) {
  std::array<std::optional<net::TlsOptions>, kUses> wanted;
  if (config.tls.port != 0) wanted[kClients] = server_tls(config.tls, config.tls.auth_clients);
  if (config.tls.peers) wanted[kPeers] = peer_tls(config.tls);
  // Metrics and probes need no certificate, so the handshake only asks for one.
  const ClientCertificates least =
      clients_need_certificates(config) ? ClientCertificates::kOptional : ClientCertificates::kOff;
  if (config.http.tls || config.consul.tls) {
    wanted[kHttp] = server_tls(config.tls, std::max(config.http.auth_clients, least));
  }
  if (config.etcd.port != 0 && config.etcd.tls) {
    wanted[kEtcd] = server_tls(config.tls, std::max(config.etcd.auth_clients, least));
  }
  const std::lock_guard lock(loading_);
  auto sources = sources_;
  Contexts contexts = current();
  for (size_t use = 0; use < kUses; ++use) {
    if (!wanted[use] || wanted[use] == sources[use].options) continue;
    const std::string files = state_of_files(*wanted[use]);
    auto loaded = net::TlsContext::load(*wanted[use]);
    if (!loaded) return fail("TLS for {}: {}", kCertificateUses[use], loaded.error().message);
    sources[use] = {wanted[use], files, files, {}};
    contexts[use] = std::move(*loaded);
  }
  sources_ = std::move(sources);
  publish(contexts);
  // Scripts that were written for Redis set an option to its old value to have the files read.
  for (size_t use = 0; use < kUses; ++use) {
    if (wanted[use]) sources_[use].seen = state_of_files(*wanted[use]);
    reload_if_changed(use);
  }
  return ok();
}

void Certificates::look(int64_t now_unix_s) {
  const std::unique_lock lock(loading_, std::try_to_lock);
  if (!lock) return;
  for (size_t use = 0; use < kUses; ++use) reload_if_changed(use);
  if (now_unix_s < next_warning_unix_s_) return;
  next_warning_unix_s_ = now_unix_s + kCertificateDaySeconds;
  warn_of_expiries(now_unix_s);
}

void Certificates::reload_if_requested() {
  const std::unique_lock lock(loading_, std::try_to_lock);
  const uint64_t requests = reload_requests();
  if (!lock || std::exchange(reload_requests_, requests) == requests) return;
  for (size_t use = 0; use < kUses; ++use) {
    Source& source = sources_[use];
    if (!source.options) continue;
    // The sender says that the files are complete, and is told the outcome even if they are old.
    source.seen = state_of_files(*source.options);
    source.tried = "requested";
    reload_if_changed(use);
  }
}

void Certificates::reload_if_changed(size_t use) {
  Source& source = sources_[use];
  if (!source.options) return;
  const std::string files = state_of_files(*source.options);
  // Files that changed since the last look may still be incomplete.
  if (std::exchange(source.seen, files) != files) return;
  // A failure is retried, because its cause may pass, like a lack of descriptors.
  const bool changed = std::exchange(source.tried, files) != files;
  if (!changed && source.error.empty()) return;
  auto loaded = net::TlsContext::load(*source.options);
  if (!loaded) {
    source.error = loaded.error().message;
    if (!changed) return;
    return log_error("TLS for {} keeps its old certificates: {}", kCertificateUses[use],
                     source.error);
  }
  source.error.clear();
  Contexts contexts = current();
  contexts[use] = std::move(*loaded);
  publish(contexts);
  log_info("reloaded the TLS certificates for {}", kCertificateUses[use]);
}

void Certificates::warn_of_expiries(int64_t now_unix_s) const {
  for (const auto& [use, unix_s] : expiries()) {
    const int64_t days = (unix_s - now_unix_s) / kCertificateDaySeconds + 1;
    if (unix_s <= now_unix_s) {
      log_error("a TLS certificate ({}) has expired: replace its file", use);
    } else if (days <= kCertificateWarningDays) {
      log_warning("a TLS certificate ({}) expires within {} day(s): replace its file", use, days);
    }
  }
}

std::vector<Certificates::Expiry> Certificates::expiries() const {
  std::vector<Expiry> found;
  const Contexts contexts = current();
  for (size_t use = 0; use < kUses; ++use) {
    if (!contexts[use]) continue;
    const std::string name(kCertificateUses[use]);
    found.push_back({name, contexts[use]->expiry_unix_s()});
    if (const auto ca = contexts[use]->ca_expiry_unix_s()) found.push_back({name + "_ca", *ca});
  }
  return found;
}

void Certificates::publish(const Contexts& contexts) {
  if (contexts != current()) next_warning_unix_s_ = 0;
  contexts_.store(std::make_shared<const Contexts>(contexts));
}

}  // namespace kvorum::server
