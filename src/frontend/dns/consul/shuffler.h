// Shuffler: visits the instances of a service in a random order, in a time that depends on how
// many are visited. It keeps no pointers between calls, and `visit` may call it again. One thread.
#pragma once

#include <random>
#include <string>

#include "client/registry/registry.h"

namespace kvorum::dns {

class Shuffler {
 public:
  // Returns false to stop.
  using Visit = FunctionRef<bool(const client::Record&)>;

  // `service` is in lower case. Includes Registry::servers().
  void visit(const client::Registry& registry, const std::string& service, Visit visit);

 private:
  // A larger service is shuffled in windows of this size, and the next call begins where this one
  // has ended.
  static constexpr size_t kWindow = 256;
  static constexpr size_t kCursorsMax = 4096;

  struct Cursor {
    std::string node;
    std::string id;
  };

  bool visit_window(std::vector<const client::Record*>& window, Visit visit);

  std::minstd_rand random_{std::random_device()()};
  client::ByName<Cursor> cursors_;
};

}  // namespace kvorum::dns
