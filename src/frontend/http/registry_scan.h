// RegistryScan: reads the instances of the registry and their health in pages, with the permissions
// of the request. On the HTTP thread. The states come first, and only their first words are kept.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/health.h"
#include "client/instance.h"
#include "frontend/http/client.h"

namespace kvorum::http {

struct ScannedInstance {
  std::string service;
  std::string name;
  std::string states;  // the prefix of the keys of its health
  client::Endpoint endpoint;
  client::InstanceDetails details;
  client::Health health = client::Health::kPassing;
};

class RegistryScan : public std::enable_shared_from_this<RegistryScan> {
 public:
  RegistryScan(Client& client, std::optional<std::string> only_service);
  virtual ~RegistryScan() = default;

  // Reads the remaining pages. The client's link keeps the scan alive meanwhile.
  void read();

 protected:
  virtual void add(ScannedInstance instance) = 0;
  // For a hash or set that exceeds a page.
  virtual void leave_out(const std::string& service) = 0;
  // The memory of what has been collected.
  virtual size_t bytes() const = 0;
  virtual bool has_failed() const { return false; }
  // After the last page, or once has_failed().
  virtual void answer() = 0;

  Client& visitor() const { return client_; }
  bool is_of_one_service() const { return only_service_.has_value(); }
  std::optional<std::string_view> state(const ScannedInstance& instance,
                                        std::string_view leaf) const;
  // Keeps these states with their outputs.
  void keep_whole_states(const client::Page& page);

 private:
  void take(const client::Page& page);
  void add_key(std::string_view path, const client::Entry& key);
  void add_value(std::string_view path, std::string_view field, std::string_view value,
                 bool is_member);
  const std::string& prefix() const { return prefixes_[pass_ / 2]; }
  bool reads_states() const { return pass_ % 2 == 0; }

  Client& client_;
  const InstanceRule rule_;
  const std::vector<std::string> prefixes_;
  const std::optional<std::string> only_service_;
  size_t pass_ = 0;  // two for each prefix
  std::optional<std::string> after_;
  std::map<std::string, std::string> states_;
  size_t state_bytes_ = 0;
};

}  // namespace kvorum::http
