#include "embedded/options.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <thread>

#include "base/standard_numbers.h"
#include "config/load.h"
#include "config/text.h"

namespace kvorum::embedded {

namespace {

constexpr std::string_view kFileOption = "config";

using GivenOptions = std::set<std::string>;

// The program may change its working directory.
Status make_absolute(std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (error) return fail("can't find {} ({}): give an absolute path", path, error.message());
  path = absolute;
  return ok();
}

Status load_options_file(const std::string& path, Configuration& into, GivenOptions& given) {
  const auto loaded = config::load_file(path);
  if (!loaded) return fail("{}", fmt::join(loaded.error(), "; "));
  std::string absolute = path;
  if (Status found = make_absolute(absolute); !found) return found;
  into = {loaded->config, absolute};
  for (const config::FileEntry& entry : loaded->entries) given.insert(entry.option->path);
  return ok();
}

Status set_option(const kvorum_option& option, Config& into) {
  const config::Option* row = config::find_path(option.name);
  if (row == nullptr || !row->in_file()) {
    std::vector<std::string> names;
    for (const config::Option& known : config::options()) names.push_back(known.path);
    return fail("unknown option '{}'{}", option.name, config::suggestion(option.name, names));
  }
  const config::MaybeError wrong = row->value.parse(into, option.value);
  return wrong ? fail("{} must be {}, but is '{}'", option.name, wrong->expected, option.value)
               : ok();
}

// Where a library differs from a server.
Status adapt_to_library(Config& config, const GivenOptions& given) {
  if (!given.contains("node.data_dir") || config.node.data_dir.empty())
    return fail("set node.data_dir to the folder for this node's data");
  if (!config.raft.join.empty() && config.raft.peer_port == 0)
    return fail("a member of a cluster needs a port for the others: set raft.peer_port");
  if (!given.contains("server.port")) config.server.port = 0;
  if (!given.contains("log.level")) config.log.level = LogLevel::kWarning;
  if (Status found = make_absolute(config.node.data_dir); !found) return found;
  config.embedded.readers = std::clamp(std::thread::hardware_concurrency(), 2U, 32U);
  const config::Errors errors = config::validate(config);
  return errors.empty() ? ok() : fail("{}", fmt::join(errors, "; "));
}

}  // namespace

Result<Configuration> configure(std::span<const kvorum_option> options) {
  const StandardNumbers numbers;
  Configuration result;
  GivenOptions given;
  for (const kvorum_option& option : options) {
    if (option.name == nullptr || option.value == nullptr)
      return fail("an option has no name or no value");
    if (option.name != kFileOption) continue;
    if (Status s = load_options_file(option.value, result, given); !s)
      return tl::unexpected(s.error());
  }
  for (const kvorum_option& option : options) {
    if (option.name == kFileOption) continue;
    if (Status s = set_option(option, result.config); !s) return tl::unexpected(s.error());
    given.insert(option.name);
  }
  if (Status s = adapt_to_library(result.config, given); !s) return tl::unexpected(s.error());
  return result;
}

}  // namespace kvorum::embedded
