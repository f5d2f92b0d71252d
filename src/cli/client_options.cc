#include "cli/client_options.h"

#include <cstdlib>

#include "base/file_text.h"
#include "cli/subcommands.h"
#include "config/read_file.h"

namespace kvorum::cli {

namespace {

Result<std::vector<net::Address>> parse_nodes(std::string_view list) {
  std::vector<net::Address> nodes;
  while (true) {
    const size_t comma = list.find(',');
    auto address = net::parse_address(list.substr(0, comma));
    if (!address) return fail("--nodes: {}", address.error().message);
    nodes.push_back(std::move(*address));
    if (comma == std::string_view::npos) return nodes;
    list.remove_prefix(comma + 1);
  }
}

Result<std::string> read_password(const std::string& file) {
  if (file.empty()) {
    const char* password = std::getenv("KVORUM_PASSWORD");
    return password == nullptr ? "" : password;
  }
  return read_password_file("--password-file", file);
}

}  // namespace

Result<std::string> read_password_file(std::string_view flag, const std::string& file) {
  const auto content = config::read_file(file);
  if (!content) return fail("{}: {}", flag, content.error().message);
  if (is_utf16(*content)) return fail("{}: {} is UTF-16; save it as UTF-8", flag, file);
  if (without_blanks(*content).empty()) report(fmt::format("{}: {} is empty", flag, file));
  return std::string(line_with_secret(*content));
}

void ClientOptions::add_to(Flags& flags) {
  flags.add("--nodes", &nodes, "Client addresses of the nodes, separated by commas");
  flags.add("--user", &user, "User to log in as");
  flags.add("--password-file", &password_file, "File with the password; or set KVORUM_PASSWORD");
  flags.add("--db", &db, "Database number");
  flags.add("--timeout", &timeout, "How long to wait for a node before trying the next");
  flags.add("--tls", &tls.enabled, "Connect with TLS; implied by --cacert and --cert");
  flags.add("--cacert", &tls.ca_file, "Authorities to trust instead of the system's (PEM)");
  flags.add("--cert", &tls.cert_file, "Client certificate (PEM)");
  flags.add("--key", &tls.key_file, "Private key of the client certificate (PEM)");
}

Result<client::Remote> ClientOptions::make_client() const {
  if (timeout <= Millis(0)) return fail("--timeout must be greater than zero");
  auto addresses = parse_nodes(nodes);
  if (!addresses) return tl::unexpected(addresses.error());
  const auto password = read_password(password_file);
  if (!password) return tl::unexpected(password.error());
  auto context = client::load_tls(tls);
  if (!context) return tl::unexpected(context.error());
  std::vector<Request> greeting;
  const std::string name = user.empty() ? "default" : user;
  const std::string meant(meant_secret(*password));
  if (!user.empty() || !meant.empty()) greeting.push_back({"AUTH", name, meant});
  if (db != 0) greeting.push_back({"SELECT", std::to_string(db)});
  client::Remote remote(std::move(*addresses), std::move(*context), std::move(greeting), timeout);
  // The password may have been set from the same bytes.
  if (meant != *password) remote.set_other_login({"AUTH", name, *password});
  return remote;
}

}  // namespace kvorum::cli
