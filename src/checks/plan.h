// Plan: the conditional writes for one subject, and the script that executes many plans in one
// transaction. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::checks {

struct Step {
  enum class Kind : uint8_t {
    // Conditions. "Unchanged" means missing, or not written after the revision of the plans.
    kIsUnchanged,
    kHasValue,
    kHasField,
    kHasMember,
    kHasNoElement,  // a hash lacks the field `name`, or a set is unchanged
    // Writes.
    kSet,
    kDelete,
    kDeleteOrphan,  // unless the key `name` exists
    kDeleteField,
    kDeleteMember,
  };

  Kind kind;
  std::string key;
  std::string name{};
  std::string value{};
};

struct Plan {
  size_t bytes() const;

  std::string subject;
  std::vector<Step> conditions{};
  std::vector<Step> writes{};
};

// The key that names the checker which may write. An empty value stands for a missing key.
struct Fence {
  // Both values of an agent, which is the only checker of its records.
  static constexpr const char* kUnused = "unfenced";

  std::string key;
  std::string seen;
  std::string wanted;
};

// Replies with 1 for each plan that it has executed, 0 if a condition has failed, or the text of
// its error. The reply is empty if the fence has changed.
std::string_view plan_script();
std::vector<std::string> plan_arguments(const Fence& fence, uint64_t revision,
                                        const std::vector<Plan>& plans);

}  // namespace kvorum::checks
