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

Result<std::vector<std::string>> files_at(const std::string& path, bool takes_all,
                                          std::vector<std::string>& warnings) {
  std::error_code error;
  const bool is_folder = std::filesystem::is_directory(path, error);
  std::vector<std::string> files;
  if (is_folder) {
    std::filesystem::directory_iterator entry(path, error);
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
      const std::string name = entry->path().string();
      std::error_code reported_when_read;
      if (entry->is_directory(reported_when_read)) continue;
      if (takes_all || is_agent_file(name)) {
        files.push_back(name);
      } else if (is_agent_file(lower_case(name))) {
        warnings.push_back(name + ": the file is ignored: its ending is not in lower case");
      }
    }
  }
  if (error) return fail("{}: {}", path, error.message());
  if (!is_folder && !takes_all && !is_agent_file(path)) {
    return fail("{}: its format is unknown; end its name with .json or .hcl", path);
  }
  if (!is_folder) files.push_back(path);
  std::ranges::sort(files);
  return files;
}

Status add_text(const std::string& source, std::string_view text, Notation notation, Merged& merged,
                AgentFiles& files) {
  const Result<Json> settings = parse_file(source, text, notation);
  if (!settings) return tl::unexpected(settings.error());
  return merged.add(source, *settings, files.warnings).and_then([&] {
    return add_registrations(source, *settings, files);
  });
}

Status add_sources(const CommandLine& line, Merged& merged, AgentFiles& files) {
  for (const std::string& path : line.paths) {
    const auto found = files_at(path, line.notation.has_value(), files.warnings);
    if (!found) return tl::unexpected(found.error());
    for (const std::string& file : *found) {
      const Result<std::string> text = config::read_file(file);
      if (!text) return tl::unexpected(text.error());
      if (without_blanks(*text).empty()) files.warnings.push_back(file + ": the file is empty");
      const Notation notation =
          line.notation.value_or(file.ends_with(".hcl") ? Notation::kHcl : Notation::kJson);
      if (Status added = add_text(file, *text, notation, merged, files); !added) return added;
    }
  }
  if (Status added = merged.add(kCommandLine, line.settings, files.warnings); !added) return added;
  for (const std::string& text : line.hcl) {
    if (Status added = add_text("-hcl", text, Notation::kHcl, merged, files); !added) return added;
  }
  return ok();
}

}  // namespace

Result<AgentFiles> load_agent_files(const CommandLine& line) {
  AgentFiles files;
  files.warnings = line.warnings;
  Merged merged;
  return add_sources(line, merged, files)
      .and_then([&] { return read_meaning(merged, machine_interfaces, files); })
      .map([&] { return std::move(files); });
}

}  // namespace kvorum::cli::agent
