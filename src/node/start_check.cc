#include "node/start_check.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "base/disk.h"
#include "checks/settings.h"
#include "config/text.h"
#include "frontend/dns/settings.h"
#include "net/address.h"
#include "net/fd.h"
#include "node/certificates.h"
#include "node/folder/data_folder.h"
#include "node/folder/plain_file.h"
#include "node/peers/own_address.h"
#include "node/ports/etcd_port.h"
#include "node/ports/http_port.h"
#include "replica/disk_watch.h"
#include "server/client/users/renamed_commands.h"
#include "server/commands/command_rows.h"
#include "server/settings/configured_users.h"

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
  if (::faccessat(AT_FDCWD, place.c_str(), W_OK, AT_EACCESS) != 0) {
    return fail("{}: can't write to {}: {}", option, place.string(), net::errno_text(errno));
  }
  if (is_folder == (!exists || option == "node.data_dir")) return ok();
  return fail("{}: {} is {} folder", option, place.string(), is_folder ? "a" : "not a");
}

// A start makes the folders of the log and of the data before it creates any other file.
MissingFolders folders_above(const std::string& file, const Config& config) {
  const std::filesystem::path folder = config::whole_path(file).parent_path();
  for (const std::string& path : {config.log.file, config.node.data_dir}) {
    const std::filesystem::path made = config::whole_path(path);
    if (std::ranges::mismatch(folder, made).in1 == folder.end()) return MissingFolders::kAreMade;
  }
  return MissingFolders::kFail;
}

Status check_data_folder(const std::string& path) {
  return check_writable("node.data_dir", path, MissingFolders::kAreMade).and_then([&path] {
    // A start completes an interrupted takeover, which DataFolder::check() would refuse.
    return path_exists(path_of(path, identity::Save::File::kPlan)) ? ok() : DataFolder::check(path);
  });
}

// Released systemd units pass --data-dir to the start but not to the check. That flag replaces the
// default, and also a folder in the file. systemd sets the variable for those units.
bool start_may_use_another_folder(const Config& config) {
  return config.node.data_dir == Config().node.data_dir ||
         std::getenv("STATE_DIRECTORY") != nullptr;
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

Status check_addresses(std::string_view option, const std::vector<std::string>& hosts,
                       bool needs_one = true) {
  bool listens = false;
  for (const std::string& host : hosts) {
    const bool optional = host.starts_with('-');
    const Status usable = check_address(host.substr(optional ? 1 : 0));
    if (!usable && !optional) return fail("{}: {}", option, usable.error().message);
    listens |= usable.has_value();
  }
  return listens || !needs_one ? ok() : fail("{} has no address of this machine", option);
}

// Without other members, a unix socket is enough.
bool needs_tcp(const Config& config) {
  return config.server.unix_socket.empty() || config.raft.peer_port != 0 ||
         !listed_addresses(config).empty();
}

// Ports with other addresses may have the same number. As in a start, each port in turn takes the
// first free address of a host.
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
                        {"consul.port", config.consul.port, config.consul.bind},
                        {"etcd.port", config.etcd.port, config.etcd.bind},
                        {"dns.port", config.dns.port, config.dns.bind}};
  struct Listener {
    std::string_view option;
    int family;
    std::string address;  // with the port
    uint16_t number;
    bool on_all() const { return address.starts_with("0.0.0.0:") || address.starts_with("[::]:"); }
    bool collides_with(const Listener& other) const {
      return number == other.number && family == other.family &&
             (address == other.address || on_all() || other.on_all());
    }
  };
  std::vector<Listener> listeners;
  for (const auto& [option, number, hosts] : ports) {
    for (const std::string& host : hosts) {
      if (number == 0 || host.starts_with('-')) continue;
      const auto resolved = net::resolve({host, number, {}}, false);
      if (!resolved) continue;
      std::string_view taken_by;
      for (const net::SocketAddress& address : *resolved) {
        const Listener wanted{option, address.family(), address.text(), number};
        const auto other = std::ranges::find_if(
            listeners, [&wanted](const Listener& each) { return each.collides_with(wanted); });
        taken_by = other == listeners.end() ? std::string_view() : other->option;
        if (!taken_by.empty()) continue;
        listeners.push_back(wanted);
        break;
      }
      if (!taken_by.empty() && taken_by != option) {
        return fail("{} and {} are both {}", taken_by, option, number);
      }
    }
  }
  return ok();
}

}  // namespace

Result<std::optional<RedisFiles>> examine_redis_files(const Config& config) {
  using Start = RedisFiles::Start;
  const std::string& folder = config.node.data_dir;
  std::error_code error;
  const bool is_new = !std::filesystem::exists(folder + "/identity", error) ||
                      std::filesystem::exists(loading_path(folder), error);
  if (error) return std::nullopt;  // opening the folder reports that
  if (!is_new) return RedisFiles::examine(config, Start::kRestarts);
  const bool joins = !config.raft.join.empty() || config.raft.replica;
  return RedisFiles::examine(config, joins ? Start::kJoins : Start::kLoads);
}

Status fit_to_disk(Config& config) {
  constexpr uint64_t kDiskBytesMin = 48 << 20;
  constexpr uint64_t kWholeHistoryDiskBytes = 512 << 20;
  // For the log, an empty store, and a checkpoint.
  constexpr uint64_t kOwnBytesMin = 16 << 20;
  const std::string& folder = config.node.data_dir;
  const DiskSpace disk = disk_space(existing_part_of(folder).c_str()).value_or(DiskSpace());
  if (disk.total == 0) return ok();
  uint64_t& min_free = config.storage.min_free_bytes;
  uint64_t& history = config.watch.history.max_bytes;
  if (!config.given.min_free_bytes) min_free = std::min(min_free, disk.unit());
  if (!config.given.history_max_bytes && disk.total < kWholeHistoryDiskBytes) {
    history = std::min(history, disk.total / 8);
  }
  const uint64_t reserve = replica::reserve_bytes_for(disk, 0, min_free);
  const uint64_t needed =
      config.given.min_free_bytes ? min_free + reserve + kOwnBytesMin : kDiskBytesMin;
  if (disk.total >= needed || path_exists(folder + "/identity")) return ok();
  return fail("the disk of {} has {} MiB, but a node needs {} MiB{}: use a larger disk", folder,
              disk.total >> 20, (needed + (1 << 20) - 1) >> 20,
              config.given.min_free_bytes ? " with this storage.min_free_bytes" : "");
}

StartProblems check_start(const Config& config, bool has_data_dir_flag) {
  StartProblems problems;
  const auto note = [&problems](const auto& result) {
    if (!result) problems.errors.push_back(result.error().message);
  };
  note(check_writable("log.file", config.log.file, MissingFolders::kAreMade));
  note(check_writable("audit.file", config.audit.file, folders_above(config.audit.file, config)));
  const Config::Server& server = config.server;
  note(check_writable("server.pid_file", server.pid_file, folders_above(server.pid_file, config)));
  note(check_writable("server.unix_socket", server.unix_socket,
                      folders_above(server.unix_socket, config)));
  Config fitted = config;
  const Status folder =
      check_data_folder(config.node.data_dir).and_then([&] { return fit_to_disk(fitted); });
  if (!folder && !has_data_dir_flag && start_may_use_another_folder(config)) {
    problems.warnings.push_back(
        fmt::format("{}. If the node starts with --data-dir, add that flag to the check",
                    folder.error().message));
  } else {
    note(folder);
  }
  if (const auto data = DataFolder::inspect(config.node.data_dir);
      data && data->lacks_level(kFeatureLevelFloor)) {
    problems.warnings.push_back(fmt::format(
        "the data in {} are below feature level 11, so there is no rolling upgrade and no "
        "rollback: stop all members before you start this version, or first let 1.1.0 raise the "
        "level",
        config.node.data_dir));
  }
  note(examine_redis_files(config));
  note(Certificates().configure(config));
  command::CommandTable table;
  add_all_rows(table);
  table.add(cluster_commands(config.server.mode));
  note(read_configured_users(config, table));
  note(check_renamed(config.redis, table));
  note(check_ports_differ(config));
  if (checks::Settings::wants_checker(config)) note(checks::Settings::from(config.services));
  if (config.server.port != 0 || config.tls.port != 0 || peer_port_of(config) != 0) {
    note(check_addresses("server.bind", config.server.bind, needs_tcp(config)));
  }
  if (config.http.port != 0) {
    note(HttpPort::check(config.http));
    note(check_addresses("http.bind", config.http.bind));
  }
  if (config.consul.port != 0) note(check_addresses("consul.bind", config.consul.bind));
  if (config.etcd.port != 0) {
    note(EtcdPort::check(config.etcd));
    note(check_addresses("etcd.bind", config.etcd.bind));
  }
  if (config.dns.port != 0) {
    note(dns::Settings::from(config));
    note(check_addresses("dns.bind", config.dns.bind));
  }
  return problems;
}

}  // namespace kvorum::server
