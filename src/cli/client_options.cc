#include "cli/client_options.h"

#include <cstdlib>

#include "base/file_text.h"
#include "base/split.h"
#include "cli/subcommands.h"
#include "config/read_file.h"

namespace kvorum::cli {

namespace {

Result<std::vector<net::Address>> parse_nodes(std::string_view list) {
  std::vector<net::Address> nodes;
  for (std::string_view node : split(list, ',', EmptyParts::kKeep)) {
    auto address = net::parse_address(node);
    if (!address) return fail("--nodes: {}", address.error().message);
    nodes.push_back(std::move(*address));
  }
  return nodes;
}

}  // namespace

client::CredentialSources password_sources(const char* flag, const std::string& file,
                                           const char* variable) {
  client::CredentialSources sources;
  if (const char* password = std::getenv(variable)) sources.password = meant_secret(password);
  sources.password_file = file;
  sources.read_password_file = [flag, file]() -> Result<std::string> {
    const auto content = config::read_text_file(file);
    if (!content) return fail("{}: {}", flag, content.error().message);
    return std::string(meant_secret(line_with_secret(*content)));
  };
  sources.report = report;
  return sources;
}

void ClientOptions::add_to(Flags& flags) {
  flags.add("--nodes", &nodes, "Client addresses of the nodes, separated by commas");
  flags.add("--user", &user, "User to log in as, instead of the default user");
  flags.add("--password-file", &password_file, "File with the password; or set KVORUM_PASSWORD");
  flags.add("--db", &db, "Database number");
  flags.add("--timeout", &timeout, "How long to wait for a node before trying the next");
  flags.add("--tls", &tls.enabled, "Connect with TLS; implied by --cacert and --cert");
  flags.add("--cacert", &tls.ca_file,
            "Certificate authorities to trust instead of the system's (PEM)");
  flags.add("--cert", &tls.cert_file, "Client certificate (PEM)");
  flags.add("--key", &tls.key_file, "Private key of the client certificate (PEM)");
}

Result<client::Remote> ClientOptions::make_client() const {
  if (timeout <= Millis(0)) return fail("--timeout must be greater than zero");
  auto addresses = parse_nodes(nodes);
  if (!addresses) return tl::unexpected(addresses.error());
  auto sources = password_sources("--password-file", password_file, "KVORUM_PASSWORD");
  sources.user = user;
  Status opened = credentials->open(std::move(sources));
  if (opened) opened = credentials->open_tls(tls);
  if (!opened) return tl::unexpected(opened.error());
  return client::Remote(std::move(*addresses), credentials, db, timeout);
}

}  // namespace kvorum::cli
