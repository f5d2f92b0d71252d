#include "identity/claim.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "replica/members/admin_request.h"

namespace kvorum::identity {

namespace {

// In the order of Claim::State.
constexpr std::array<std::string_view, 3> kClaimStates{"forming", "established", "serving"};

// A cluster further from the common ancestor may have inherited writes that `rival` lacks.
bool has_no_own_writes(const Claim& claim, const Claim& rival) {
  const std::vector<std::string>& ancestors = claim.lineage.ancestors;
  return claim.writes.state == replica::WriteMark::State::kNone && !ancestors.empty() &&
         rival.lineage.descends_from(ancestors.back());
}

}  // namespace

std::string Claim::text() const {
  std::string text = fmt::format("{} {}", kClaimStates[static_cast<size_t>(state)], lineage.text());
  if (!address.empty()) text += fmt::format("at {};", address);
  return writes.put_on(text);
}

std::optional<Claim> Claim::parse(std::string_view text) {
  const size_t blank = text.find(' ');
  const auto* state = std::ranges::find(kClaimStates, text.substr(0, blank));
  if (blank == std::string_view::npos || state == kClaimStates.end()) return std::nullopt;
  std::string lines(text.substr(blank + 1));
  std::ranges::replace(lines, ';', '\n');
  NamedValues values = named_values(lines);
  std::optional<Lineage> lineage = Lineage::from_lines(values);
  if (!lineage || !replica::is_address(values["at"])) return std::nullopt;
  return Claim{static_cast<State>(state - kClaimStates.begin()), std::move(*lineage),
               replica::WriteMark::of(text), values["at"]};
}

// A rival without a mark may have members of an earlier version, which stop for a later takeover.
bool yields_to(const Claim& own, const Claim& rival) {
  if (!has_no_own_writes(own, rival) || rival.has_yielded() || rival.lineage.decided_at == 0 ||
      rival.writes.state == replica::WriteMark::State::kUnknown) {
    return false;
  }
  if (!has_no_own_writes(rival, own) || own.lineage.decided_at == 0) return true;
  // Clients have had more time to move to the earlier one.
  return std::tie(rival.lineage.decided_at, rival.lineage.cluster) <
         std::tie(own.lineage.decided_at, own.lineage.cluster);
}

}  // namespace kvorum::identity
