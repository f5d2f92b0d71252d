// RegistryScan: reads the registry in pages, with the permissions of the request, and has a
// client::RegistryReader judge its instances. On the HTTP thread. The states and the nodes come
// first, and only the first words of the states are kept.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "client/registry/reader.h"
#include "frontend/http/client.h"

namespace kvorum::http {

using client::JudgedInstance;

class RegistryScan : public std::enable_shared_from_this<RegistryScan> {
 public:
  RegistryScan(Client& client, std::optional<std::string> only_service);
  virtual ~RegistryScan() = default;

  // Reads the remaining pages. The client's link keeps the scan alive meanwhile.
  void read();

 protected:
  virtual void add(JudgedInstance instance) = 0;
  // For a hash or set that exceeds a page.
  virtual void leave_out(const std::string& service) = 0;
  // The memory of what has been collected.
  virtual size_t bytes() const = 0;
  virtual bool has_failed() const { return false; }
  // After the last page, or once has_failed().
  virtual void answer() = 0;

  Client& visitor() const { return client_; }
  bool is_of_one_service() const { return only_service_.has_value(); }
  std::optional<std::string_view> state(const JudgedInstance& instance,
                                        std::string_view leaf) const {
    return reader_.state(instance, leaf);
  }
  // Keeps these states with their outputs.
  void keep_whole_states(const client::Page& page);

 private:
  // The keys that begin with `start`.
  struct Pass {
    enum class Kind : uint8_t { kStates, kNodes, kInstances };

    Kind kind;
    std::string start;
    std::string registry{};  // for kInstances: the spelling of the registry's prefix
  };

  void take(const client::Page& page);
  void end_pass();
  void add_key(std::string_view path, const client::Entry& key);
  void add_value(const client::Item& item, const std::string& value, bool is_member);

  Client& client_;
  const std::optional<std::string> only_service_;
  client::RegistryReader reader_;
  std::deque<Pass> passes_;
  std::optional<std::string> after_;
  size_t kept_bytes_ = 0;
};

}  // namespace kvorum::http
