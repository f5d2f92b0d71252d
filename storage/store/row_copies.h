// RowCopies: what the readers of a Store can answer between two views, without the engine.
#pragma once

#include <optional>
#include <string_view>

#include "storage/store/store.h"

namespace kvorum::storage {

class RowCopies {
 public:
  virtual ~RowCopies() = default;
  // The record if an earlier view has copied it, and no change of it has begun since then. Valid
  // until the next view.
  virtual std::optional<Record> unchanged_copy(std::string_view key) = 0;
};

}  // namespace kvorum::storage
