#include "raft/types.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/bytes.h"

namespace kvorum::raft {
namespace {

// configuration = version [level] voters outgoing learners members [removed] [places] [ancestry]
// version       = u8: 1 has no `removed`; 2 has it; 3 adds a level; 4 adds places, and is only
//                 written if a member has one; 5 adds the ancestry, and is only written if there
//                 is one. Later versions also start with a level
// level         = varint, above 0. Level 0 is written as version 2, which older members can read
// voters, outgoing, learners, removed = varint count, then count times: u64_le id
// members       = varint count, then count times: u64_le id, string peer, string client
// places        = for each member: string site, u8 replica
// ancestry      = string lineage, then given_up in the form of members
constexpr uint8_t kVersionWithoutRemoved = 1;
constexpr uint8_t kVersionWithoutLevel = 2;
constexpr uint8_t kVersionWithLevel = 3;
constexpr uint8_t kVersionWithPlaces = 4;
constexpr uint8_t kVersionWithAncestry = 5;
constexpr uint8_t kVersionsMax = 32;  // every later version is below
constexpr size_t kIdBytes = 8;
constexpr size_t kMemberBytesMin = 10;

void write_ids(ByteWriter& out, const std::vector<NodeId>& ids) {
  out.varint(ids.size());
  for (NodeId id : ids) out.u64_le(id.value());
}

void write_members(ByteWriter& out, const std::vector<Member>& members) {
  out.varint(members.size());
  for (const Member& member : members) {
    out.u64_le(member.id.value());
    out.string(member.peer_address);
    out.string(member.client_address);
  }
}

// Refuses a count that the rest of the input can't hold before memory is reserved for it.
bool read_count(ByteReader& in, size_t item_bytes_min, size_t& count) {
  uint64_t value = in.varint();
  if (!in.ok() || value > in.rest().size() / item_bytes_min) return false;
  count = static_cast<size_t>(value);
  return true;
}

bool read_ids(ByteReader& in, std::vector<NodeId>& ids) {
  size_t count = 0;
  if (!read_count(in, kIdBytes, count)) return false;
  ids.reserve(count);
  for (size_t i = 0; i < count; ++i) ids.emplace_back(in.u64_le());
  return in.ok();
}

bool read_members(ByteReader& in, std::vector<Member>& members) {
  size_t count = 0;
  if (!read_count(in, kMemberBytesMin, count)) return false;
  members.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    Member member{.id = NodeId(in.u64_le()), .peer_address = {}, .client_address = {}};
    member.peer_address = in.string();
    member.client_address = in.string();
    members.push_back(std::move(member));
  }
  return in.ok();
}

bool read_places(ByteReader& in, std::vector<Member>& members) {
  for (Member& member : members) {
    member.site = in.string();
    const uint8_t replica = in.u8();
    if (replica > 1) return false;
    member.replica = replica == 1;
  }
  return in.ok();
}

uint8_t version_for(const Configuration& configuration) {
  if (!configuration.level.has_negotiation()) return kVersionWithoutLevel;
  if (configuration.has_ancestry()) return kVersionWithAncestry;
  const bool places = std::ranges::any_of(configuration.members, &Member::has_place);
  return places ? kVersionWithPlaces : kVersionWithLevel;
}

}  // namespace

std::string encode(const Configuration& configuration) {
  std::string bytes;
  ByteWriter out(bytes);
  const uint8_t version = version_for(configuration);
  out.u8(version);
  if (configuration.level.has_negotiation()) out.varint(configuration.level.number());
  write_ids(out, configuration.voters);
  write_ids(out, configuration.outgoing);
  write_ids(out, configuration.learners);
  write_members(out, configuration.members);
  write_ids(out, configuration.removed);
  if (version < kVersionWithPlaces) return bytes;
  for (const Member& member : configuration.members) {
    out.string(member.site);
    out.u8(member.replica ? 1 : 0);
  }
  if (version < kVersionWithAncestry) return bytes;
  out.string(configuration.lineage);
  write_members(out, configuration.given_up);
  return bytes;
}

bool decode(std::string_view bytes, Configuration& configuration) {
  ByteReader in(bytes);
  const uint8_t version = in.u8();
  if (version < kVersionWithoutRemoved || version > kVersionWithAncestry) return false;
  Configuration read;
  if (version >= kVersionWithLevel) {
    const uint64_t level = in.varint();
    if (!in.ok() || level == 0 || level > std::numeric_limits<uint32_t>::max()) return false;
    read.level = FeatureLevel(static_cast<uint32_t>(level));
  }
  if (!read_ids(in, read.voters) || !read_ids(in, read.outgoing) || !read_ids(in, read.learners) ||
      !read_members(in, read.members)) {
    return false;
  }
  if (version != kVersionWithoutRemoved && !read_ids(in, read.removed)) return false;
  if (version >= kVersionWithPlaces && !read_places(in, read.members)) return false;
  if (version >= kVersionWithAncestry) {
    read.lineage = in.string();
    if (!read_members(in, read.given_up)) return false;
  }
  if (!in.done() || (version >= kVersionWithPlaces && version != version_for(read))) return false;
  configuration = std::move(read);
  return true;
}

FeatureLevel encoded_level(std::string_view bytes) {
  ByteReader in(bytes);
  // A version that is never written indicates damage, not a newer level.
  const uint8_t version = in.u8();
  if (version < kVersionWithLevel || version >= kVersionsMax) return {};
  const uint64_t level = in.varint();
  if (!in.ok()) return {};
  return FeatureLevel(static_cast<uint32_t>(std::min<uint64_t>(level, UINT32_MAX)));
}

}  // namespace kvorum::raft
