// The configuration of an embedded node, from the options of kvorum_open().
#pragma once

#include <kvorum/kvorum_c.h>

#include <span>
#include <string>

#include "base/result.h"
#include "config/config.h"

namespace kvorum::embedded {

struct Configuration {
  Config config;
  std::string file;  // empty if there is none
};

Result<Configuration> configure(std::span<const kvorum_option> options);

}  // namespace kvorum::embedded
