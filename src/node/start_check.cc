#include "node/start_check.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "frontend/dns/settings.h"
#include "net/address.h"
#include "net/fd.h"
#include "node/certificates.h"
#include "node/folder/data_folder.h"
#include "node/peers/own_address.h"
#include "node/ports/http_port.h"
#include "server/client/users.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

enum class MissingFolders : uint8_t { kAreMade, kFail };

Status check_writable(std::string_view option, const std::string& path, MissingFolders missing) {
  namespace fs = std::filesystem;
  if (path.empty()) return ok();
  std::error_code error;
  fs::path place = fs::absolute(path, error);
  const bool exists = fs::exists(place, error);
  if (!exists) place = place.parent_path();
  while (missing == MissingFolders::kAreMade && !fs::exists(place, error) &&
         place.has_relative_path()) {
    place = place.parent_path();
  }
  const bool is_folder = fs::is_directory(place, error);
  if (::access(place.c_str(), W_OK) != 0) {
    return fail("{}: can't write to {}: {}", option, place.string(), net::errno_text(errno));
  }
  if (is_folder == (!exists || option == "node.data_dir")) return ok();
  return fail("{}: {} is {} folder", option, place.string(), is_folder ? "a" : "not a");
}

Status check_address(const std::string& host) {
  const auto resolved = net::resolve({host, 0, {}}, false);
  if (!resolved) return tl::unexpected(resolved.error());
  int error = 0;
  for (const net::SocketAddress& address : *resolved) {
    const net::Fd probe(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (probe.valid() && ::bind(probe.get(), address.get(), address.size) == 0) return ok();
    error = errno;
  }
  return fail("can't listen on {}: {}", host, net::errno_text(error));
}

Status check_addresses(std::string_view option, const std::vector<std::string>& hosts) {
  bool listens = false;
  for (const std::string& host : hosts) {
    const bool optional = host.starts_with('-');
    const Status usable = check_address(host.substr(optional ? 1 : 0));
    if (!usable && !optional) return fail("{}: {}", option, usable.error().message);
    listens |= usable.has_value();
  }
  return listens ? ok() : fail("{} has no address of this machine", option);
}

// Ports with other addresses may have the same number.
Status check_ports_differ(const Config& config) {
  struct Port {
    std::string_view option;
    uint16_t number;
    const std::vector<std::string>& hosts;
  };
  const Port ports[] = {{"server.port", config.server.port, config.server.bind},
                        {"tls.port", config.tls.port, config.server.bind},
                        {"sentinel.port", config.sentinel.port, config.server.bind},
                        {"raft.peer_port", config.raft.peer_port, config.server.bind},
                        {"http.port", config.http.port, config.http.bind},
                        {"dns.port", config.dns.port, config.dns.bind}};
  struct Listener {
    std::string_view option;
    int family;
    std::string address;  // with the port
    uint16_t number;
    bool on_all() const { return address.starts_with("0.0.0.0:") || address.starts_with("[::]:"); }
  };
  std::vector<Listener> listeners;
  for (const auto& [option, number, hosts] : ports) {
    for (const std::string& host : hosts) {
      if (number == 0 || host.starts_with('-')) continue;
      const auto resolved = net::resolve({host, number, {}}, false);
      if (!resolved || resolved->empty()) continue;
      listeners.push_back({option, resolved->front().family(), resolved->front().text(), number});
    }
  }
  for (const Listener& one : listeners) {
    for (const Listener& other : listeners) {
      if (one.option == other.option || one.number != other.number) continue;
      if (one.family != other.family) continue;
      if (one.address == other.address || one.on_all() || other.on_all()) {
        return fail("{} and {} are both {}", one.option, other.option, one.number);
      }
    }
  }
  return ok();
}

}  // namespace

std::vector<std::string> check_start(const Config& config) {
  std::vector<std::string> errors;
  const auto note = [&errors](const auto& result) {
    if (!result) errors.push_back(result.error().message);
  };
  note(check_writable("log.file", config.log.file, MissingFolders::kAreMade));
  note(check_writable("server.pid_file", config.server.pid_file, MissingFolders::kFail));
  note(check_writable("server.unix_socket", config.server.unix_socket, MissingFolders::kFail));
  note(check_writable("node.data_dir", config.node.data_dir, MissingFolders::kAreMade));
  note(DataFolder::check(config.node.data_dir));
  note(Certificates().configure(config));
  command::CommandTable table;
  add_all_rows(table);
  table.add(cluster_commands(config.server.mode));
  note(read_users_file(config.acl.file, table));
  note(check_ports_differ(config));
  if (config.server.port != 0 || config.tls.port != 0 || peer_port_of(config) != 0) {
    note(check_addresses("server.bind", config.server.bind));
  }
  if (config.http.port != 0) {
    note(HttpPort::check(config.http));
    note(check_addresses("http.bind", config.http.bind));
  }
  if (config.dns.port != 0) {
    note(dns::Settings::from(config));
    note(check_addresses("dns.bind", config.dns.bind));
  }
  return errors;
}

}  // namespace kvorum::server
