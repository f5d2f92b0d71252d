#include "frontend/etcd/logins.h"

#include <algorithm>
#include <utility>

#include "etcd/tokens.h"

namespace kvorum::etcd {

namespace {

// Of one host. Each login takes clients of the node, also while its token waits to be checked.
constexpr size_t kWaitingLoginsMax = 512;
constexpr size_t kWaitingLoginsOfUserMax = 128;
constexpr size_t kIdleLoginsMax = 32;

net::Endpoints link_endpoints(const net::Endpoints& from, std::vector<std::string> users = {}) {
  return {std::string(net::without_port(from.peer)) + ":0", from.local, from.peer_is_loopback,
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
  const auto found = hosts_.find(net::without_port(from.peer));
  return found != hosts_.end() ? found->second : hosts_[std::string(net::without_port(from.peer))];
}

Checked<std::shared_ptr<Login>> Logins::of(const grpc::Call& call) {
  const net::Endpoints& from = call.endpoints();
  const std::string_view token = token_of(call);
  if (!token.empty()) return with_token(from, token);
  return with_certificate(from, from.certified_users);
}

// While somebody guesses at a host, the node delays its logins, whether they are right or wrong. A
// known token must not be quicker then, except on the connections that have already used it.
Checked<std::shared_ptr<Login>> Logins::with_token(const net::Endpoints& from,
                                                   std::string_view token) {
  Host& host = host_of(from);
  const auto found = host.by_token.find(token);
  if (found == host.by_token.end()) {
    Checked<std::shared_ptr<Login>> login = create(host, from, token);
    if (login) host.by_token.emplace(token, *login).first->second->peers_.emplace(from.peer, true);
    return login;
  }
  const std::shared_ptr<Login> shared = found->second;
  shared->is_used_ = true;
  if (const auto peer = shared->peers_.find(from.peer); peer != shared->peers_.end()) {
    peer->second = true;
    return shared;
  }
  const auto trial = host.on_trial.find({from.peer, std::string(token)});
  const bool has_passed = trial != host.on_trial.end() && !trial->second->is_doubtful();
  const auto is_guess = [](const auto& each) { return each.second->is_doubtful(); };
  if (has_passed || shared->is_doubtful() || std::ranges::none_of(host.by_token, is_guess)) {
    shared->peers_.emplace(from.peer, true);
    return shared;
  }
  if (trial != host.on_trial.end()) return trial->second;
  Checked<std::shared_ptr<Login>> login = create(host, from, token);
  if (login) host.on_trial.emplace(std::pair(from.peer, token), *login);
  return login;
}

Checked<std::shared_ptr<Login>> Logins::create(Host& host, const net::Endpoints& from,
                                               std::string_view token) {
  std::optional<std::string> user = user_of_token(token);
  if (!user) return tl::unexpected(Fault::kInvalidToken);
  drop_idle(host);
  size_t waiting = 0;
  size_t of_user = 0;
  const auto count = [&](const auto& each) {
    if (each.second.use_count() == 1 || !each.second->is_doubtful()) return;
    ++waiting;
    if (each.second->client_.user == *user) ++of_user;
  };
  std::ranges::for_each(host.by_token, count);
  std::ranges::for_each(host.on_trial, count);
  if (waiting >= kWaitingLoginsMax || of_user >= kWaitingLoginsOfUserMax) {
    return tl::unexpected(Fault::kTooManyRequests);
  }
  return std::make_shared<Login>(
      backend_, Client{link_endpoints(from), *std::move(user), std::string(token)});
}

// One wrong token stays as the sign that somebody guesses.
void Logins::drop_idle(Host& host) {
  std::erase_if(host.on_trial, [&host](const auto& each) {
    const auto& [peer, token] = each.first;
    const auto shared = host.by_token.find(token);
    if (shared != host.by_token.end() && !each.second->is_doubtful()) {
      shared->second->peers_.emplace(peer, true);
    }
    return each.second.use_count() == 1;
  });
  size_t wrong = 0;
  size_t right = 0;
  std::erase_if(host.by_token, [&](const auto& each) {
    if (each.second.use_count() > 1) return false;
    return each.second->is_doubtful() ? ++wrong > 1 : ++right > kIdleLoginsMax;
  });
}

std::shared_ptr<Login> Logins::anonymous(const net::Endpoints& from) {
  return with_certificate(from, {});
}

// A link chooses among the users of a certificate only once, and they may have changed since.
std::shared_ptr<Login> Logins::with_certificate(const net::Endpoints& from,
                                                const std::vector<std::string>& users) {
  std::shared_ptr<Login>& login = host_of(from).by_certificate[users];
  if (!login || (!users.empty() && login->access_version_ != backend_.access_version())) {
    login = std::make_shared<Login>(backend_, Client{link_endpoints(from, users)});
  }
  login->is_used_ = true;
  return login;
}

void Logins::sweep() {
  const auto is_idle = [](const auto& each) {
    return !std::exchange(each.second->is_used_, false) && each.second.use_count() == 1;
  };
  for (auto& [address, host] : hosts_) {
    drop_idle(host);
    std::erase_if(host.by_token, is_idle);
    for (auto& [token, login] : host.by_token) {
      std::erase_if(login->peers_, [](const auto& peer) { return !peer.second; });
      for (auto& [peer, is_used] : login->peers_) is_used = false;
    }
    std::erase_if(host.by_certificate, is_idle);
  }
  std::erase_if(hosts_, [](const auto& each) {
    const Host& host = each.second;
    return host.by_token.empty() && host.on_trial.empty() && host.by_certificate.empty();
  });
}

}  // namespace kvorum::etcd
