#include "cli/agent/members.h"

#include <algorithm>
#include <utility>

#include "base/sip_hash.h"
#include "net/address.h"

namespace kvorum::cli::agent {

namespace {

// Agents that hear of a member together do not all come at once.
constexpr std::chrono::milliseconds kMoveDelayMin{2000};
constexpr uint64_t kMoveDelaySpreadMs = 8000;
constexpr std::chrono::minutes kMemberRest{2};

bool is_on_loopback(const std::string& member) {
  return net::is_loopback_host(net::host_of(member));
}

}  // namespace

Members::Members(std::vector<std::string> given, const std::vector<std::string>& remembered)
    : given_(std::move(given)) {
  for (const std::string& member : remembered) {
    if (net::parse_address(member)) learned_.push_back(member);
  }
}

// Behind a proxy or NAT, the advertised addresses may lead to strangers, who would get the
// password.
bool Members::learn(const News& news, const std::string& agent_id, Monotonic now) {
  if (news.advertised != news.dialed && news.advertised != news.peer) return false;
  spellings_[news.advertised] = news.dialed;
  std::vector<std::string> ranked = news.all;
  std::erase_if(ranked, [&](const std::string& member) {
    return !net::parse_address(member) || (is_on_loopback(member) && !is_on_loopback(news.peer));
  });
  const uint64_t seed = sip_hash({}, agent_id);
  std::ranges::sort(ranked, {}, [seed](const std::string& each) {
    return sip_hash({seed, 0}, each);
  });
  for (std::string& member : ranked) {
    if (const auto given = spellings_.find(member); given != spellings_.end())
      member = given->second;
  }
  const bool has_changed = std::exchange(learned_, ranked) != ranked;
  if (!std::exchange(is_ranked_, true) || has_changed) {
    moves_from_ = now + kMoveDelayMin + std::chrono::milliseconds(seed % kMoveDelaySpreadMs);
  }
  return has_changed;
}

std::vector<std::string> Members::order(const std::string& first, const std::string& last) const {
  std::vector<std::string> all = is_ranked_ ? learned_ : given_;
  for (const std::string& member : is_ranked_ ? given_ : learned_) {
    if (std::ranges::count(all, member) == 0) all.push_back(member);
  }
  // The member in use may be missing from the newest list.
  if (!first.empty() && std::ranges::count(all, first) == 0) all.push_back(first);
  auto begin = std::ranges::find(all, first.empty() ? last : first);
  if (begin != all.end()) std::rotate(all.begin(), first.empty() ? begin + 1 : begin, all.end());
  return all;
}

std::optional<std::string> Members::take_move(const std::string& current, Monotonic now) {
  std::erase_if(rests_until_, [now](const auto& each) { return each.second <= now; });
  if (!is_ranked_ || now < moves_from_) return std::nullopt;
  for (const std::string& member : learned_) {
    if (member == current) break;
    if (rests_until_.try_emplace(member, now + kMemberRest).second) return member;
  }
  return std::nullopt;
}

void Members::note_failure(const std::string& member, Monotonic now) {
  rests_until_[member] = now + kMemberRest;
}

}  // namespace kvorum::cli::agent
