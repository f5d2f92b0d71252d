// upcoming_keys: looks ahead in a pipeline, so that the memory that its reads need can be fetched
// while earlier commands run. A hint only: nothing is judged, and whatever is not a short, plain
// command ends the look.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

namespace kvorum::resp {

// The word at `position` of each command at the front of `input` that has one; how many.
size_t upcoming_keys(std::string_view input, size_t position, std::span<std::string_view> keys);

}  // namespace kvorum::resp
