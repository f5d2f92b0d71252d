// LiveRegistry: the Registry as the copy of a Mirror, for all parts of a node that use it. They
// share its event loop and its user, and the same mirror brings them their other keys. So all
// their copies have the same revision.
#pragma once

#include <optional>
#include <vector>

#include "client/mirror.h"
#include "client/registry/registry.h"

namespace kvorum::client {

class LiveRegistry final : private Mirror::Copy {
 public:
  // Gets the changes of all consumers' sources, each just before the registry does. The registry
  // is cleared after it, and is whole in commit().
  class Consumer : public Mirror::Copy {
   public:
    // Besides those of the registry.
    virtual std::vector<Mirror::Source> sources() const { return {}; }
    // Follows apply(), once the registry has the change.
    virtual void applied(const Change& /*change*/) {}
    // Only for a sole consumer: it passes the changes that it needs to the registry by itself.
    virtual bool feeds_registry() const { return false; }
    // Whether it will remove itself, because its sources may have caused this error. The others
    // are then not told that the keys cannot be loaded.
    virtual bool leaves_after(const Error& /*why*/) const { return false; }
    // A new reason for which the keys cannot be loaded.
    virtual void cannot_load(const Error& /*why*/) {}
  };

  LiveRegistry(net::EventLoop& loop, LocalAccess access, RegistryLayout layout);

  // The keys are loaded while there are consumers. Only one without sources may join others later;
  // it must then look at the registry by itself, if that is loaded. Not during a call to a
  // consumer.
  void add(Consumer& consumer);
  void remove(Consumer& consumer);

  Registry& registry() { return registry_; }
  bool is_loaded() const { return mirror_ && mirror_->is_loaded(); }
  // The registry has a part of a transaction.
  bool is_changing() const { return mirror_ && mirror_->is_loaded() && !mirror_->is_ready(); }
  // Only while there are consumers.
  Mirror& mirror() { return *mirror_; }

 private:
  std::vector<Mirror::Source> all_sources() const;
  void warn(const Error& why);
  void clear() override;
  void apply(const Change& change) override;
  void commit(bool loaded) override;
  size_t changes_per_turn() const override;
  bool wants_all_changes() const override;
  void abandoned(const Error* why) override;

  net::EventLoop& loop_;
  const LocalAccess access_;
  Registry registry_;
  std::vector<Consumer*> consumers_;
  std::optional<Mirror> mirror_;
};

}  // namespace kvorum::client
