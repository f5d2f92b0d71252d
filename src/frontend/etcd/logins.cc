#include "frontend/etcd/logins.h"

#include <algorithm>
#include <utility>

#include "etcd/tokens.h"

namespace kvorum::etcd {

namespace {

// Of one host. Each takes a client of the node until its token is checked.
constexpr size_t kDoubtfulLoginsMax = 128;

std::string_view address_of(const net::Endpoints& from) {
  return std::string_view(from.peer).substr(0, from.peer.rfind(':'));
}

net::Endpoints without_port(const net::Endpoints& from, std::vector<std::string> users = {}) {
  return {std::string(address_of(from)) + ":0", from.local, from.peer_is_loopback,
          std::move(users)};
}

std::string_view token_of(const grpc::Call& call) {
  constexpr std::string_view kBearer = "Bearer ";
  std::string_view token = call.metadata("token");
  if (token.empty()) token = call.metadata("authorization");
  if (token.starts_with("Basic ")) return {};  // it was meant for a proxy
  return token.substr(token.starts_with(kBearer) ? kBearer.size() : 0);
}

}  // namespace

// A long read follows a quick one, which has waited for its read point.
Link& Login::link(Lane lane) {
  std::unique_ptr<Link>& link = links_[static_cast<size_t>(lane)];
  const bool is_local = lane == Lane::kLocalReads || lane == Lane::kLongReads;
  if (!link) {
    link = backend_.link_for(client_,
                             is_local ? Backend::Reads::kLocal : Backend::Reads::kLinearizable);
  }
  return *link;
}

bool Login::is_doubtful() const {
  return std::ranges::none_of(links_,
                              [](const auto& link) { return link && link->has_logged_in(); });
}

Logins::Host& Logins::host_of(const net::Endpoints& from) {
  const auto found = hosts_.find(address_of(from));
  return found != hosts_.end() ? found->second : hosts_[std::string(address_of(from))];
}

Checked<std::shared_ptr<Login>> Logins::of(const grpc::Call& call) {
  const net::Endpoints& from = call.endpoints();
  const std::string_view token = token_of(call);
  if (!token.empty()) return with_token(from, token);
  return with_certificate(from, from.certified_users);
}

Checked<std::shared_ptr<Login>> Logins::with_token(const net::Endpoints& from,
                                                   std::string_view token) {
  auto& logins = host_of(from).by_token;
  auto found = logins.find(token);
  if (found == logins.end()) {
    std::optional<std::string> user = user_of_token(token);
    if (!user) return tl::unexpected(Fault::kInvalidToken);
    size_t doubtful = 0;
    std::erase_if(logins, [&doubtful](const auto& each) {
      if (!each.second->is_doubtful()) return false;
      doubtful += each.second.use_count() > 1 ? 1 : 0;
      return each.second.use_count() == 1;
    });
    if (doubtful >= kDoubtfulLoginsMax) return tl::unexpected(Fault::kTooManyRequests);
    Client client{without_port(from), *std::move(user), std::string(token)};
    found = logins.emplace(token, std::make_shared<Login>(backend_, std::move(client))).first;
  }
  found->second->is_used_ = true;
  return found->second;
}

std::shared_ptr<Login> Logins::anonymous(const net::Endpoints& from) {
  return with_certificate(from, {});
}

// A link chooses among the users of a certificate only once, and they may have changed since.
std::shared_ptr<Login> Logins::with_certificate(const net::Endpoints& from,
                                                const std::vector<std::string>& users) {
  std::shared_ptr<Login>& login = host_of(from).by_certificate[users];
  if (!login || (!users.empty() && login->access_version_ != backend_.access_version())) {
    login = std::make_shared<Login>(backend_, Client{without_port(from, users)});
  }
  login->is_used_ = true;
  return login;
}

void Logins::sweep() {
  const auto is_idle = [](const auto& each) {
    return !std::exchange(each.second->is_used_, false) && each.second.use_count() == 1;
  };
  for (auto& [address, host] : hosts_) {
    std::erase_if(host.by_token, is_idle);
    std::erase_if(host.by_certificate, is_idle);
  }
  std::erase_if(hosts_, [](const auto& each) {
    return each.second.by_token.empty() && each.second.by_certificate.empty();
  });
}

}  // namespace kvorum::etcd
