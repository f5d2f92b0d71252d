// The links of the port's clients. All calls with the same credentials from one host share them, so
// that their writes share commits and their reads share read points. For the port's thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "etcd/errors.h"
#include "frontend/etcd/backend.h"
#include "grpc/call.h"

namespace kvorum::etcd {

// A link answers in order, so queries that wait for different things have different links.
enum class Lane : uint8_t { kWrites, kLinearizableReads, kLocalReads, kLongReads };

class Login {
 public:
  Login(Backend& backend, Client client) : backend_(backend), client_(std::move(client)) {}

  Link& link(Lane lane);

 private:
  friend class Logins;

  // It has a token that the node has never accepted.
  bool is_doubtful() const;

  Backend& backend_;
  const Client client_;
  const uint64_t access_version_ = backend_.access_version();
  std::array<std::unique_ptr<Link>, static_cast<size_t>(Lane::kLongReads) + 1> links_;
  bool is_used_ = true;  // since the last sweep
  // The connections that may use its token without a check, and whether they have since that sweep.
  std::map<std::string, bool, std::less<>> peers_;
};

class Logins {
 public:
  explicit Logins(Backend& backend) : backend_(backend) {}

  // By the token in its metadata, or else by its certificate.
  Checked<std::shared_ptr<Login>> of(const grpc::Call& call);
  Checked<std::shared_ptr<Login>> with_token(const net::Endpoints& from, std::string_view token);
  std::shared_ptr<Login> anonymous(const net::Endpoints& from);
  // Closes the links that have had no call since the last sweep.
  void sweep();

 private:
  struct Host {
    std::map<std::string, std::shared_ptr<Login>, std::less<>> by_token;
    // By peer and token: logins that only check a known token for another connection.
    std::map<std::pair<std::string, std::string>, std::shared_ptr<Login>> on_trial;
    std::map<std::vector<std::string>, std::shared_ptr<Login>> by_certificate;  // or without one
  };

  Host& host_of(const net::Endpoints& from);
  Checked<std::shared_ptr<Login>> create(Host& host, const net::Endpoints& from,
                                         std::string_view token);
  static void drop_idle(Host& host);
  std::shared_ptr<Login> with_certificate(const net::Endpoints& from,
                                          const std::vector<std::string>& users);

  Backend& backend_;
  std::map<std::string, Host, std::less<>> hosts_;
};

}  // namespace kvorum::etcd
