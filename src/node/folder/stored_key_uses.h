// The file that carries KeyUses over a planned stop. Without it, a cache only evicts less wisely
// for a while, so a failure is merely logged.
#pragma once

#include <string>

#include "base/disk.h"
#include "state/cache/key_uses.h"

namespace kvorum::server {

void recall_key_uses(const std::string& folder, command::KeyUses& uses);
void save_key_uses(const std::string& folder, const command::KeyUses& uses, const SpareRoom& room);

}  // namespace kvorum::server
