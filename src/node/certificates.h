// Certificates: the node's current TLS contexts. It reloads them when their files or options change
// and warns before they expire. A context is only ever replaced by one that has loaded completely.
// Any thread may call it.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/published.h"
#include "base/result.h"
#include "config/config.h"
#include "net/tls.h"

namespace kvorum::server {

class Certificates {
 public:
  struct Expiry {
    std::string use;  // "clients", "peers", "http" or "etcd"; with "_ca" for their authorities
    int64_t unix_s = 0;
  };

  // Loads what `config` changes. After an error everything stays as it was.
  Status configure(const Config& config);
  // Call periodically. Reloads changed files, and warns daily of certificates that expire soon.
  void look(int64_t now_unix_s);
  // Call often. Reloads all files if the process has received a SIGHUP since the last call.
  void reload_if_requested();

  // Null where TLS is off.
  std::shared_ptr<const net::TlsContext> for_clients() const { return current()[kClients]; }
  std::shared_ptr<const net::TlsContext> for_peers() const { return current()[kPeers]; }
  std::shared_ptr<const net::TlsContext> for_http() const { return current()[kHttp]; }
  std::shared_ptr<const net::TlsContext> for_etcd() const { return current()[kEtcd]; }
  std::vector<Expiry> expiries() const;

 private:
  enum Use : uint8_t { kClients, kPeers, kHttp, kEtcd, kUses };
  using Contexts = std::array<std::shared_ptr<const net::TlsContext>, kUses>;

  struct Source {
    std::optional<net::TlsOptions> options;
    // The identities, sizes and times of the files at the last attempt to load, and the last look.
    std::string tried;
    std::string seen;
    std::string error;  // of the last attempt
  };

  Contexts current() const { return *contexts_.load(); }
  void publish(const Contexts& contexts);
  void reload_if_changed(size_t use);
  void warn_of_expiries(int64_t now_unix_s) const;

  // Held while files are read. Protects the next three members.
  std::mutex loading_;
  std::array<Source, kUses> sources_;
  int64_t next_warning_unix_s_ = 0;
  uint64_t reload_requests_ = 0;

  // Readers take no `loading_`, so that no loop waits for a disk.
  Published<Contexts> contexts_{std::make_shared<const Contexts>()};
};

}  // namespace kvorum::server
