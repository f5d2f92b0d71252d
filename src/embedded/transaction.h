// Transactions with conditions, made of WATCH, GET and MULTI.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "embedded/link.h"

namespace kvorum::embedded {

struct Condition {
  std::string key;
  std::optional<std::string> value;  // nullopt: the key must not exist
};

// `commit` reaches from MULTI to EXEC. Nothing else may use the link until `done` is called. The
// reply is null if a condition does not hold.
void run_transaction(std::shared_ptr<Link> link, std::vector<Condition> conditions, Request commit,
                     Done done);

}  // namespace kvorum::embedded
