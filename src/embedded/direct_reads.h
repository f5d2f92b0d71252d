// DirectReads: short reads that need no read point run on the thread that asks, and leave no view
// open. Any thread. nullopt means that a client loop has to do the read.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/compartment.h"
#include "embedded/link.h"
#include "server/node_services.h"

namespace kvorum::embedded {

class DirectReads {
 public:
  DirectReads(server::NodeServices& node, Compartment& compartment);
  ~DirectReads();

  std::optional<Outcome> get(std::string_view key, LinkOptions options);
  std::optional<Outcome> run(const command::CommandSpec& spec, command::Args words,
                             LinkOptions options);

 private:
  struct Slot;

  Slot* take_slot();
  template <class Use>
  std::optional<Outcome> with_slot(Consistency consistency, const Use& use);
  template <class Read>
  std::optional<Outcome> look(Slot& slot, const Read& read);

  server::NodeServices& node_;
  Compartment& compartment_;
  std::vector<std::unique_ptr<Slot>> slots_;
};

}  // namespace kvorum::embedded
