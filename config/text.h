// Helpers for names and paths.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::config {

// Of the names of options, in lower case.
inline constexpr std::string_view kNameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_.";

// Absolute, without dots and without a slash at its end.
std::filesystem::path whole_path(const std::string& path);

// The number of letters to insert, remove, replace or swap to turn one into the other.
size_t edit_distance(std::string_view left, std::string_view right);

// The candidate closest to `name`, or empty if none is close enough.
std::string nearest(std::string_view name, const std::vector<std::string>& candidates);

// "; did you mean 'x'?", or empty.
std::string suggestion(std::string_view name, const std::vector<std::string>& candidates);

}  // namespace kvorum::config
