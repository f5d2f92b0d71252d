// The version of Redis that scripts see. They may store it, so it only changes with the cost model.
#pragma once

#include "script/cost_model.h"

namespace kvorum::script {

struct ScriptVersion {
  const char* text;
  int number;
};

constexpr ScriptVersion version_under(const CostModel& cost_model) {
  return cost_model.full_lua ? ScriptVersion{"7.4.0", 0x070400} : ScriptVersion{"7.2.0", 0x070200};
}

}  // namespace kvorum::script
