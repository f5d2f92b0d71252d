#include "replica/members/admin_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/parse_number.h"

namespace kvorum::replica {

namespace {

constexpr size_t kAddressBytesMax = 512;

// In the order of AdminRequest.
constexpr std::array kAdminVerbs{"add",     "move",    "promote",     "demote", "site",
                                 "lineage", "yield",   "move-voters", "remove", "transfer",
                                 "check",   "members", "nothing",     "unknown"};
static_assert(kAdminVerbs.size() == std::variant_size_v<AdminRequest>);

// A field has the same words in every request that has it.
template <class Request>
void append_fields(AdminWords& words, [[maybe_unused]] const Request& request) {
  [[maybe_unused]] const auto append = [&words](const auto&... fields) {
    (words.push_back(fmt::format("{}", fields)), ...);
  };
  if constexpr (requires { request.member; }) {
    append(request.member.id, request.member.peer_address, request.member.client_address);
  }
  if constexpr (requires { request.node; }) append(request.node);
  if constexpr (requires { request.to; }) append(request.to);
  if constexpr (requires { request.site; }) append(request.site);
  if constexpr (requires { request.lineage; }) append(request.lineage);
  if constexpr (requires { request.winner; }) append(request.winner);
}

// Text that is not a number means no node.
raft::NodeId parse_id(std::string_view text) {
  return raft::NodeId(parse_number<uint64_t>(text).value_or(0));
}

}  // namespace

bool is_address(std::string_view text) {
  return text.size() <= kAddressBytesMax &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

AdminWords encode(const AdminRequest& request) {
  AdminWords words{kAdminVerbs[request.index()]};
  std::visit([&words](const auto& each) { append_fields(words, each); }, request);
  const auto* add = std::get_if<AddMember>(&request);
  if (add == nullptr || !add->supported_level) return words;
  words.push_back(fmt::to_string(*add->supported_level));
  if (add->member.has_place()) {
    words.push_back(add->member.site);
    words.emplace_back(add->member.replica ? "replica" : "learner");
  }
  return words;
}

AdminWords with_users_version(AdminWords words, std::optional<uint64_t> version) {
  if (version) words.insert(words.begin(), {"users", std::to_string(*version)});
  return words;
}

std::optional<uint64_t> take_users_version(AdminWords& words) {
  if (words.size() < 2 || words[0] != "users") return std::nullopt;
  const uint64_t version = parse_number<uint64_t>(words[1]).value_or(0);
  words.erase(words.begin(), words.begin() + 2);
  return version;
}

AdminRequest decode_admin_request(const AdminWords& words) {
  if (words.empty()) return UnknownRequest{};
  const std::string& verb = words[0];
  const size_t size = words.size();
  if (size == 1 && verb == "check") return CompareStates{};
  if (size == 1 && verb == "members") return DescribeMembers{};
  if (size == 1 && verb == "nothing") return CheckUsersVersion{};
  if (size == 2 && verb == "promote") return PromoteMember{parse_id(words[1])};
  if (size == 2 && verb == "remove") return RemoveMember{parse_id(words[1])};
  if (size == 2 && verb == "transfer") return TransferLeadership{parse_id(words[1])};
  if (size == 2 && verb == "demote") return DemoteMember{parse_id(words[1])};
  if (size == 2 && verb == "move-voters") return MoveVoters{words[1]};
  if (size == 2 && verb == "lineage") return NameLineage{words[1]};
  if (size == 2 && verb == "yield") return YieldCluster{words[1]};
  if (size == 3 && verb == "site") return NameSite{parse_id(words[1]), words[2]};
  if (size != 4 && size != 5 && size != 7) return UnknownRequest{};
  raft::Member member{parse_id(words[1]), words[2], words[3]};
  if (size == 4 && verb == "move") return MoveMember{std::move(member)};
  if (verb != "add") return UnknownRequest{};
  AddMember request{std::move(member), std::nullopt};
  if (size >= 5) request.supported_level.emplace(parse_number<uint32_t>(words[4]).value_or(0));
  if (size == 7) {
    request.member.site = words[5];
    request.member.replica = words[6] == "replica";
  }
  return request;
}

}  // namespace kvorum::replica
