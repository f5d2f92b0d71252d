// Which keys have versions, as the options in the replicated state say.
#pragma once

#include "command/shared/stored_options.h"
#include "state/versioned_keys.h"

namespace kvorum::command {

// Below feature level 12, these are all keys but the secret ones.
inline VersionedKeys read_versioned_keys(storage::View& view) {
  const bool has_list = view.applied_state().configuration->level.has_versioned_prefixes();
  VersionedKeys keys{has_list ? read_versioned_prefixes(view) : std::vector<std::string>(1)};
  if (!keys.prefixes.empty()) keys.secret_prefixes = read_secret_prefixes(view);
  return keys;
}

}  // namespace kvorum::command
