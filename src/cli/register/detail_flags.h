// The flags of `kvorum register` that turn its value into JSON with tags, weights and checks.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/flags.h"
#include "client/instance_details.h"

namespace kvorum::cli {

struct DetailFlags {
  void add_to(Flags& flags);
  // Without any of these flags, the value stays as it is.
  Result<std::string> apply_to(const std::string& value) const;

  std::vector<std::string> tags;
  std::vector<std::string> meta;
  std::string priority;  // empty: not given
  std::string weight;
  std::vector<std::string> http;
  bool tcp = false;
  Millis interval{client::Check().interval_ms};
  Millis timeout{client::Check().timeout_ms};
  uint64_t failures = client::Check().failures;
  uint64_t passes = client::Check().passes;
};

}  // namespace kvorum::cli
