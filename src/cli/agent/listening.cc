#include "cli/agent/listening.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/logger.h"
#include "base/parse_number.h"
#include "net/fd.h"

namespace kvorum::cli::agent {

namespace {

constexpr uint32_t kSameOwner = UINT32_MAX;

Result<uint32_t> user_id_of(const std::string& name) {
  if (name.empty()) return kSameOwner;
  if (const std::optional<uint32_t> number = parse_number<uint32_t>(name)) return *number;
  const passwd* user = ::getpwnam(name.c_str());
  if (user == nullptr) return fail("unix_sockets.user: this machine has no user {}", name);
  return user->pw_uid;
}

Result<uint32_t> group_id_of(const std::string& name) {
  if (name.empty()) return kSameOwner;
  if (const std::optional<uint32_t> number = parse_number<uint32_t>(name)) return *number;
  const group* found = ::getgrnam(name.c_str());
  if (found == nullptr) return fail("unix_sockets.group: this machine has no group {}", name);
  return found->gr_gid;
}

// The socket admits nobody until it has its owners.
Status listen_on_path(const net::Address& address, const AgentFiles::UnixSockets& sockets,
                      FunctionRef<Status(const net::Address&)> listen) {
  if (Status known = check_owners(sockets); !known) return known;
  const mode_t mask = ::umask(ACCESSPERMS);
  Status opened = listen(address);
  ::umask(mask);
  if (!opened) return opened;
  const char* path = address.path.c_str();
  if (::lchown(path, *user_id_of(sockets.user), *group_id_of(sockets.group)) != 0 ||
      ::chmod(path, sockets.mode.value_or(ACCESSPERMS & ~mask)) != 0) {
    return fail(
        "cannot apply unix_sockets to {}: {}; only root may choose the user, and the agent "
        "must be in the group",
        path, net::errno_text(errno));
  }
  return ok();
}

}  // namespace

Status check_owners(const AgentFiles::UnixSockets& sockets) {
  return user_id_of(sockets.user)
      .and_then([&](auto) { return group_id_of(sockets.group); })
      .map([](auto) {});
}

Status listen_on(const AgentFiles::Listeners& listeners, const AgentFiles::UnixSockets& sockets,
                 std::string_view title, FunctionRef<Status(const net::Address&)> listen) {
  const std::vector<net::Address>& all = listeners.addresses;
  for (const net::Address& address : all) {
    Status opened = address.is_unix() ? listen_on_path(address, sockets, listen) : listen(address);
    if (!opened) return opened;
    if (listeners.takes_both_families && (address.host == "0.0.0.0" || address.host == "::")) {
      const net::Address other{address.host == "::" ? "0.0.0.0" : "::", address.port, {}};
      // The machine may lack IPv6.
      if (std::ranges::count(all, other.host, &net::Address::host) == 0) {
        listen(other).map_error([](const Error& why) { log_warning("{}", why.message); });
      }
    }
    log_info("{} at {}", title, address.text());
  }
  return ok();
}

}  // namespace kvorum::cli::agent
