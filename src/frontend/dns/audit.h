// Finds the keys that DNS skips, by the same rules as the port. It works without the port.
#pragma once

#include <memory>

#include "client/audit.h"
#include "config/config.h"

namespace kvorum::dns {

// Its findings continue a sentence about the key.
Result<std::shared_ptr<client::Audit>> make_audit(const Config& config);

}  // namespace kvorum::dns
