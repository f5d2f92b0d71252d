#include "cli/agent/files/agent_files.h"

#include <filesystem>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "cli/agent/files/meaning.h"
#include "cli/agent/files/registrations.h"
#include "cli/agent/files/words.h"
#include "config/read_file.h"

namespace kvorum::cli::agent {

namespace {

bool is_agent_file(std::string_view name) {
  return name.ends_with(".json") || name.ends_with(".hcl");
}

Result<std::vector<std::string>> files_at(const std::string& path,
                                          std::vector<std::string>& warnings) {
  std::error_code error;
  const bool is_folder = std::filesystem::is_directory(path, error);
  std::vector<std::string> files;
  if (is_folder) {
    std::filesystem::directory_iterator entry(path, error);
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
      const std::string name = entry->path().string();
      std::error_code reported_when_read;
      if (!is_agent_file(lower_case(name)) || entry->is_directory(reported_when_read)) continue;
      if (is_agent_file(name)) {
        files.push_back(name);
      } else {
        warnings.push_back(name + ": the file is ignored: its ending is not in lower case");
      }
    }
  }
  if (error) return fail("{}: {}", path, error.message());
  if (!is_folder && !is_agent_file(path)) {
    return fail("{}: its format is unknown; end its name with .json or .hcl", path);
  }
  if (!is_folder) files.push_back(path);
  std::ranges::sort(files);
  return files;
}

Status add_file(const std::string& file, Merged& merged, AgentFiles& files) {
  const Result<std::string> text = config::read_file(file);
  if (!text) return tl::unexpected(text.error());
  if (without_blanks(*text).empty()) files.warnings.push_back(file + ": the file is empty");
  const Result<Json> settings =
      parse_file(file, *text, file.ends_with(".hcl") ? Notation::kHcl : Notation::kJson);
  if (!settings) return tl::unexpected(settings.error());
  return merged.add(file, *settings, files.warnings).and_then([&] {
    return add_registrations(file, *settings, files);
  });
}

}  // namespace

Result<AgentFiles> load_agent_files(const std::vector<std::string>& files_and_folders) {
  AgentFiles files;
  Merged merged;
  for (const std::string& path : files_and_folders) {
    const auto found = files_at(path, files.warnings);
    if (!found) return tl::unexpected(found.error());
    for (const std::string& file : *found) {
      if (const Status added = add_file(file, merged, files); !added) {
        return tl::unexpected(added.error());
      }
    }
  }
  return read_meaning(merged, machine_interfaces, files).map([&] { return std::move(files); });
}

}  // namespace kvorum::cli::agent
