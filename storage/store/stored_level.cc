#include "storage/store/stored_level.h"

#include "base/bytes.h"

namespace kvorum::storage {
namespace {

constexpr FeatureLevel kFirstStoredApart = first_level_with(&FeatureLevel::has_space_budget);

}  // namespace

bool is_stored_apart(FeatureLevel level) {
  return level.allows(kFirstStoredApart);
}

StoredConfiguration to_stored(raft::Configuration configuration, uint64_t configuration_changes) {
  std::string level;
  if (is_stored_apart(configuration.level)) {
    ByteWriter writer(level);
    writer.u32_le(configuration.level.number());
    writer.u64_le(configuration_changes);
    configuration.level = kFirstStoredApart.previous();
  }
  return {raft::encode(configuration), level};
}

FeatureLevel stored_level(std::string_view configuration, std::string_view level,
                          uint64_t configuration_changes) {
  ByteReader reader(level);
  const FeatureLevel apart(reader.u32_le());
  const bool counts = reader.u64_le() == configuration_changes && reader.done();
  return counts ? apart : raft::encoded_level(configuration);
}

}  // namespace kvorum::storage
