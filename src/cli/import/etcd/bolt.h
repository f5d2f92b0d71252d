// Reads a bbolt database, the B+ tree in which etcd stores its data. The input is untrusted: every
// offset is checked, and the work is linear in the size of the file. Any thread.
#pragma once

#include <functional>
#include <string_view>

#include "base/result.h"

namespace kvorum::import::etcd {

using BoltVisitor = std::function<Status(std::string_view key, std::string_view value)>;

// Visits the rows of a top-level bucket in key order, until the first failure. The arguments of
// `visit` point into `database`.
Status read_bucket(std::string_view database, std::string_view name, const BoltVisitor& visit);

}  // namespace kvorum::import::etcd
