// The links of the port's clients. All calls from one host share them, so that their writes share
// commits and their reads share read points. For the port's thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "frontend/etcd/backend.h"

namespace kvorum::etcd {

// A link answers in order, so queries that wait for different things have different links.
enum class Lane : uint8_t { kWrites, kLinearizableReads, kLocalReads, kLongReads };

class Host {
 public:
  Host(Backend& backend, net::Endpoints endpoints)
      : backend_(backend), endpoints_(std::move(endpoints)) {}

  Link& link(Lane lane);

 private:
  friend class Hosts;

  Backend& backend_;
  const net::Endpoints endpoints_;
  std::array<std::unique_ptr<Link>, static_cast<size_t>(Lane::kLongReads) + 1> links_;
  bool is_used_ = true;  // since the last sweep
};

class Hosts {
 public:
  explicit Hosts(Backend& backend) : backend_(backend) {}

  std::shared_ptr<Host> of(const net::Endpoints& client);
  // Closes the links of the hosts that have had no call since the last sweep.
  void sweep();

 private:
  Backend& backend_;
  std::map<std::string, std::shared_ptr<Host>, std::less<>> hosts_;
};

}  // namespace kvorum::etcd
