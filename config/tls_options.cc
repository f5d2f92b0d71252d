#include <algorithm>
#include <string>
#include <utility>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

Value tls_versions() {
  Value value = list(FIELD(tls.protocols));
  value.parse = [](Config& config, std::string_view words) -> MaybeError {
    std::vector<std::string> versions = split_words(lower_case(words));
    const auto known = [](const std::string& name) {
      return name == "tlsv1.2" || name == "tlsv1.3";
    };
    if (versions.empty() || !std::ranges::all_of(versions, known)) {
      return ValueError{"TLSv1.2, TLSv1.3 or both", "argument must be TLSv1.2, TLSv1.3 or both"};
    }
    for (std::string& name : versions) name = name == "tlsv1.2" ? "TLSv1.2" : "TLSv1.3";
    config.tls.protocols = std::move(versions);
    return std::nullopt;
  };
  return value;
}

void add_tls_details(Rows& rows) {
  rows.push_back({"tls.key_password", "tls-key-file-pass", "", kAtRunTime,
                  secret(FIELD(tls.key_password)),
                  "Passphrase of the private keys. Leave it empty if they are not encrypted. You "
                  "can also set it with KVORUM_TLS_KEY_PASSWORD or KVORUM_TLS_KEY_PASSWORD_FILE."});
  rows.push_back({"tls.ca_folder", "tls-ca-cert-dir", "", kAtRunTime, text(FIELD(tls.ca_folder)),
                  "Folder with further certificate authorities for clients, prepared with openssl "
                  "rehash. Empty means only those of tls.ca_file."});
  rows.push_back({"tls.ciphers", "tls-ciphers", "", kAtRunTime, text(FIELD(tls.ciphers)),
                  "Allowed ciphers of TLS 1.2, as a list for OpenSSL. Empty means ECDHE with "
                  "AES-GCM or ChaCha20."});
  rows.push_back(
      {"tls.ciphersuites", "tls-ciphersuites", "", kAtRunTime, text(FIELD(tls.ciphersuites)),
       "Allowed cipher suites of TLS 1.3, separated by colons. Empty means OpenSSL's defaults."});
}

}  // namespace

void add_tls(Rows& rows) {
  rows.push_back({"tls.port", "tls-port", "tls-port", kAtStart, number(FIELD(tls.port), 0, 65535),
                  "TCP port for clients that use TLS. 0 disables it. To allow only TLS, also set "
                  "server.port to 0."});
  rows.push_back(
      {"tls.cert_file", "tls-cert-file", "tls-cert-file", kAtRunTime, text(FIELD(tls.cert_file)),
       "PEM file with this node's certificate, followed by any intermediate certificates. Leave it "
       "empty only if no port for clients uses TLS. All TLS files are reloaded when they change."});
  rows.push_back({"tls.key_file", "tls-key-file", "tls-key-file", kAtRunTime,
                  text(FIELD(tls.key_file)),
                  "PEM file with the private key of tls.cert_file. Leave it empty only if "
                  "tls.cert_file is empty."});
  rows.push_back({"tls.ca_file", "tls-ca-cert-file", "tls-ca-cert-file", kAtRunTime,
                  text(FIELD(tls.ca_file)),
                  "PEM file with the certificate authorities that sign client certificates. It may "
                  "be empty if tls.ca_folder is set, or if no port asks for client certificates."});
  rows.push_back({"tls.auth_clients", "tls-auth-clients", "tls-auth-clients", kAtRunTime,
                  choice(FIELD(tls.auth_clients),
                         {{"no", static_cast<int64_t>(ClientCertificates::kOff)},
                          {"optional", static_cast<int64_t>(ClientCertificates::kOptional)},
                          {"yes", static_cast<int64_t>(ClientCertificates::kRequired)}}),
                  "Whether clients need a certificate: yes, no or optional. With optional, a "
                  "client may have none, but an invalid one is refused."});
  rows.push_back({"tls.auth_clients_user", "tls-auth-clients-user", "tls-auth-clients-user",
                  kAtRunTime,
                  choice(FIELD(tls.auth_clients_user),
                         {{"CN", static_cast<int64_t>(CertificateUser::kCommonName)},
                          {"URI", static_cast<int64_t>(CertificateUser::kUri)},
                          {"off", static_cast<int64_t>(CertificateUser::kOff)}}),
                  "Field of a client certificate that names the user to log in as: CN or URI. With "
                  "off, a certificate logs nobody in."});
  rows.push_back({"tls.protocols", "tls-protocols", "tls-protocols", kAtRunTime, tls_versions(),
                  "Allowed versions: TLSv1.2, TLSv1.3 or both."});
  rows.push_back({"tls.peers", "tls-cluster", "tls-cluster", kAtStart, yes_no(FIELD(tls.peers)),
                  "Whether members use TLS with each other, and accept nothing else. It must be "
                  "the same on all members."});
  rows.push_back({"tls.peer_cert_file", "tls.peer_cert_file", "", kAtRunTime,
                  text(FIELD(tls.peer_cert_file)),
                  "PEM file with the certificate that this node shows to other members. It must be "
                  "valid for both servers and clients. Empty means tls.cert_file."});
  rows.push_back({"tls.peer_key_file", "tls.peer_key_file", "", kAtRunTime,
                  text(FIELD(tls.peer_key_file)),
                  "PEM file with the key of tls.peer_cert_file. Empty means tls.key_file."});
  rows.push_back({"tls.peer_ca_file", "tls.peer_ca_file", "", kAtRunTime,
                  text(FIELD(tls.peer_ca_file)),
                  "PEM file with the certificate authorities that sign the members' certificates. "
                  "It must not be empty if tls.peers is on. The peer port accepts every "
                  "certificate that they sign, so use these authorities for nothing else."});
  add_tls_details(rows);
}

void check_tls(const Config& config, std::vector<std::string>& errors) {
  const Config::Tls& tls = config.tls;
  const auto require = [&](bool fine, const char* sentence) {
    if (!fine) errors.emplace_back(sentence);
  };
  if (tls.port != 0) {
    require(tls.port != config.server.port,
            "tls.port and server.port must differ: to allow only TLS, set server.port to 0");
    require(!tls.cert_file.empty() && !tls.key_file.empty(),
            "tls.port needs a certificate: set tls.cert_file and tls.key_file");
    require(tls.auth_clients == ClientCertificates::kOff || !(tls.ca_file + tls.ca_folder).empty(),
            "client certificates can't be checked: set tls.ca_file, or tls.auth_clients to no");
  }
  if (!tls.peers) return;
  require(
      !(tls.peer_cert_file + tls.cert_file).empty() && !(tls.peer_key_file + tls.key_file).empty(),
      "tls.peers needs a certificate: set tls.peer_cert_file and tls.peer_key_file");
  require(!tls.peer_ca_file.empty(),
          "tls.peers needs the authority that signs members' certificates: set tls.peer_ca_file");
}

}  // namespace kvorum::config
