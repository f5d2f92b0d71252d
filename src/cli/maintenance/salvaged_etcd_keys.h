// The part of `kvorum salvage` for the keys of etcd's API. Main thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "base/result.h"
#include "node/recovery/salvage.h"

namespace kvorum::maintenance {

class SalvagedEtcdKeys {
 public:
  explicit SalvagedEtcdKeys(const server::Salvaged& salvaged) : salvaged_(salvaged) {}

  // Writes what `etcdctl get "" --prefix -w json` would print, in pieces.
  Status save(storage::View& view, FunctionRef<Status(std::string_view bytes)> append);
  uint64_t saved() const { return saved_; }
  // Returns whether anything is lost. Prints nothing if there is no sign of such keys.
  bool list_losses(const std::string& path) const;

 private:
  const server::Salvaged& salvaged_;
  server::EtcdGaps gaps_;
  uint64_t saved_ = 0;
};

}  // namespace kvorum::maintenance
