// The part with /v1/kv and /v1/txn. It keeps no values: each read asks the node as the token's
// user.
#pragma once

#include <memory>

#include "frontend/consul/part.h"

namespace kvorum::consul {

std::unique_ptr<Part> make_kv_part(Context& context);

}  // namespace kvorum::consul
