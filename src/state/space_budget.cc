#include "state/space_budget.h"

#include <array>
#include <string>

#include "base/bytes.h"
#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

const std::string& space_budget_row() {
  static const std::string row = due_row(kNeverDue, DueWork::kSpaceBudget);
  return row;
}

}  // namespace

std::optional<SpaceBudget> read_space_budget(storage::View& view) {
  if (!view.applied_state().configuration->level.has_space_budget()) return std::nullopt;
  const std::optional<std::string_view> row = view.element(space_budget_row());
  if (!row) return std::nullopt;
  ByteReader reader(*row);
  return SpaceBudget{reader.u64_le(), reader.u64_le(), reader.u64_le()};
}

void write_space_budget(storage::Transaction& transaction, const SpaceBudget& budget) {
  std::array<char, 3 * sizeof(uint64_t)> bytes{};
  put_u64_le(bytes.data(), budget.used);
  put_u64_le(bytes.data() + sizeof(uint64_t), budget.limit);
  put_u64_le(bytes.data() + 2 * sizeof(uint64_t), budget.spare);
  transaction.put_element(space_budget_row(), {bytes.data(), bytes.size()});
}

}  // namespace kvorum::command
