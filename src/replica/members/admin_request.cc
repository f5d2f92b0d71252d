#include "replica/members/admin_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/parse_number.h"

namespace kvorum::replica {

namespace {

constexpr size_t kAddressBytesMax = 512;

AdminWords words_of(std::string_view verb, raft::NodeId node) {
  return {std::string(verb), fmt::format("{}", node)};
}

AdminWords words_of(std::string_view verb, const raft::Member& member) {
  return {std::string(verb), fmt::format("{}", member.id), member.peer_address,
          member.client_address};
}

AdminWords words_of(const AddMember& request) {
  AdminWords words = words_of("add", request.member);
  if (!request.supported_level) return words;
  words.push_back(fmt::to_string(*request.supported_level));
  if (request.member.has_place()) {
    words.push_back(request.member.site);
    words.emplace_back(request.member.replica ? "replica" : "learner");
  }
  return words;
}
AdminWords words_of(const MoveMember& request) {
  return words_of("move", request.member);
}
AdminWords words_of(const PromoteMember& request) {
  return words_of("promote", request.node);
}
AdminWords words_of(const DemoteMember& request) {
  return words_of("demote", request.node);
}
AdminWords words_of(const NameSite& request) {
  return {"site", fmt::format("{}", request.node), request.site};
}
AdminWords words_of(const NameLineage& request) {
  return {"lineage", request.lineage};
}
AdminWords words_of(const YieldCluster& request) {
  return {"yield", request.winner};
}
AdminWords words_of(const MoveVoters& request) {
  return {"move-voters", request.site};
}
AdminWords words_of(const RemoveMember& request) {
  return words_of("remove", request.node);
}
AdminWords words_of(const TransferLeadership& request) {
  return words_of("transfer", request.to);
}
AdminWords words_of(const CompareStates&) {
  return {"check"};
}
AdminWords words_of(const DescribeMembers&) {
  return {"members"};
}
AdminWords words_of(const CheckUsersVersion&) {
  return {"nothing"};
}
AdminWords words_of(const UnknownRequest&) {
  return {"unknown"};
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
  return std::visit([](const auto& each) { return words_of(each); }, request);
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
