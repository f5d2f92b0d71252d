#include "identity/lineage.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/parse_number.h"
#include "identity/cluster_id.h"

namespace kvorum::identity {

namespace {

constexpr size_t kAncestorsMax = 32;

constexpr std::string_view kInvitationIs = "a takeover has made it a member of cluster ";
constexpr std::string_view kEstablished = ", which is established: ";
constexpr std::string_view kForming = ", which is forming: ";
constexpr std::string_view kDecidedAt = " decided at ";

}  // namespace

std::string TakeoverRecord::text() const {
  std::string text = fmt::format("{} {} {} {}", begins_at, last_id, last_time, founder);
  for (const raft::NodeId id : kept) text += fmt::format(" +{}", id);
  for (const raft::NodeId id : given_up) text += fmt::format(" -{}", id);
  return text;
}

std::optional<TakeoverRecord> TakeoverRecord::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  uint64_t index = 0;
  std::string event;
  UnixMillis time = 0;
  uint64_t id = 0;
  words >> index >> event >> time >> id;
  const std::optional<EventId> last_id = EventId::parse(event);
  if (!words || !last_id) return std::nullopt;
  TakeoverRecord record{raft::Index(index), *last_id, time, raft::NodeId(id), {}, {}};
  for (char sign = 0; words >> sign >> id;) {
    (sign == '+' ? record.kept : record.given_up).emplace_back(id);
  }
  return record;
}

bool Lineage::descends_from(std::string_view other) const {
  return std::ranges::count(ancestors, other) > 0;
}

bool Lineage::is_related_to(const Lineage& other) const {
  const auto shared = [&other](const std::string& each) { return other.descends_from(each); };
  return descends_from(other.cluster) || shared(cluster) || std::ranges::any_of(ancestors, shared);
}

Lineage Lineage::descendant(std::string new_cluster, UnixMillis decided) const {
  Lineage next{std::move(new_cluster), ancestors, decided};
  next.ancestors.push_back(cluster);
  if (next.ancestors.size() > kAncestorsMax) next.ancestors.erase(next.ancestors.begin() + 1);
  return next;
}

std::string Lineage::lines() const {
  std::string lines = fmt::format("cluster {}\n", cluster);
  if (!ancestors.empty()) lines += fmt::format("former {}\n", ancestors.back());
  if (ancestors.size() > 1) {
    lines += fmt::format("earlier {}\n", fmt::join(ancestors.begin(), ancestors.end() - 1, " "));
  }
  if (takeover) lines += fmt::format("lineage {}\n", takeover->text());
  if (decided_at != 0) lines += fmt::format("decided {}\n", decided_at);
  if (forced_on != raft::kNoNode) lines += fmt::format("forced {}\n", forced_on);
  return lines;
}

std::optional<Lineage> Lineage::from_lines(NamedValues values) {
  Lineage lineage{values["cluster"]};
  if (lineage.cluster.size() != kClusterDigits) return std::nullopt;
  std::istringstream ancestors(values["earlier"] + " " + values["former"]);
  for (std::string cluster; ancestors >> cluster;) lineage.ancestors.push_back(cluster);
  lineage.decided_at = parse_number<UnixMillis>(values["decided"]).value_or(0);
  lineage.takeover = TakeoverRecord::parse(values["lineage"]);
  lineage.forced_on = raft::NodeId(parse_number<uint64_t>(values["forced"]).value_or(0));
  return lineage;
}

std::string Lineage::text() const {
  std::string text = lines();
  std::ranges::replace(text, '\n', ';');
  return text;
}

std::optional<Lineage> Lineage::parse(std::string text) {
  std::ranges::replace(text, ';', '\n');
  return from_lines(named_values(text));
}

Lineage known_lineage(const Identity& identity, const raft::Configuration& configuration) {
  const std::optional<Lineage> replicated = Lineage::parse(configuration.lineage);
  const bool fits = replicated && replicated->cluster == identity.lineage.cluster;
  return fits ? *replicated : identity.lineage;
}

std::string Invitation::text() const {
  return fmt::format("{}{}{}{}{}{}", kInvitationIs, cluster, established ? kEstablished : kForming,
                     takeover.text(), kDecidedAt, decided_at);
}

std::optional<Invitation> Invitation::parse(std::string_view text) {
  if (!text.starts_with(kInvitationIs)) return std::nullopt;
  text.remove_prefix(kInvitationIs.size());
  const std::string_view cluster = text.substr(0, kClusterDigits);
  text.remove_prefix(cluster.size());
  const bool established = text.starts_with(kEstablished);
  if (!established && !text.starts_with(kForming)) return std::nullopt;
  std::optional<TakeoverRecord> record = TakeoverRecord::parse(text.substr(text.find(':') + 1));
  if (!record) return std::nullopt;
  Invitation invitation{std::string(cluster), std::move(*record), 0, established};
  if (const size_t at = text.find(kDecidedAt); at != std::string_view::npos) {
    invitation.decided_at =
        parse_number<UnixMillis>(text.substr(at + kDecidedAt.size())).value_or(0);
  }
  return invitation;
}

}  // namespace kvorum::identity
