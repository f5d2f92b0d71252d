#include "checks/host_names.h"

#include <netdb.h>

#include <utility>

#include "net/fd.h"

namespace kvorum::checks {

namespace {

constexpr size_t kLookupsMax = 128;
constexpr size_t kAddressesMax = 16;
constexpr std::chrono::seconds kNameIsFresh{2};
constexpr std::chrono::minutes kNameIsKept{10};

HostNames::Answer answer_of(const std::vector<net::SocketAddress>& addresses) {
  HostNames::Answer answer;
  for (const net::SocketAddress& address : addresses) {
    answer.addresses.emplace_back(net::without_port(address.text()));
    if (answer.addresses.size() == kAddressesMax) break;
  }
  return answer;
}

}  // namespace

HostNames::HostNames(net::EventLoop& loop)
    : loop_(loop), resolver_(loop), forget_timer_(loop, [this] {
        std::erase_if(known_, [this](const auto& entry) {
          return loop_.now() - entry.second.at > kNameIsKept;
        });
      }) {
  forget_timer_.every(kNameIsKept);
}

void HostNames::find(const std::string& host, uint64_t waiter, Done done) {
  // As in Go, which prints this host for a listener on all addresses of both families.
  if (host == "::") return done({{"[::1]", "127.0.0.1"}});
  const net::Address address{host, 0, {}};
  if (const auto numeric = net::resolve(address, true)) return done(answer_of(*numeric));
  const bool is_running = lookups_.contains(host);
  const bool is_full = !is_running && lookups_.size() >= kLookupsMax;
  const auto known = known_.find(host);
  if (known != known_.end() &&
      (is_full || is_running || loop_.now() - known->second.at < kNameIsFresh)) {
    return done(known->second.answer);
  }
  if (is_full) return done({{}, "too many host names are being resolved", true});
  lookups_[host].emplace(waiter, std::move(done));
  if (is_running) return;
  resolver_.lookup(address, [this, host](const auto& addresses) { on_resolved(host, addresses); });
}

void HostNames::cancel(const std::string& host, uint64_t waiter) {
  if (const auto found = lookups_.find(host); found != lookups_.end()) found->second.erase(waiter);
}

void HostNames::on_resolved(const std::string& host, const net::Resolver::Addresses& addresses) {
  Answer answer = addresses ? answer_of(*addresses) : Answer{{}, addresses.error().message};
  const auto failed_with = [&](int code) { return answer.error.ends_with(gai_strerror(code)); };
  // An outage of the name servers says nothing about the instance.
  // Without descriptors, getaddrinfo() may also claim that the name does not exist.
  answer.is_local_trouble =
      !addresses && (failed_with(EAI_AGAIN) || failed_with(EAI_SYSTEM) || failed_with(EAI_MEMORY) ||
                     !net::Fd(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)).valid());
  Known& known = known_[host];
  if (!answer.is_local_trouble || known.answer.addresses.empty()) known.answer = std::move(answer);
  known.at = loop_.now();
  const auto lookup = lookups_.extract(host);
  for (const auto& [waiter, done] : lookup.mapped()) done(known.answer);
}

}  // namespace kvorum::checks
