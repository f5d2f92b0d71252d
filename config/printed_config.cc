#include "config/printed_config.h"

#include <fmt/format.h>

#include "config/load.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

// A start refuses this unknown section, so nobody opens a node by overlooking a comment.
constexpr std::string_view kIncompleteLine =
    "incomplete: add the missing rules for access, and then delete this line\n";

// The options of a node that starts from the printed file, without its secrets.
Config as_loaded(Config config) {
  for (const Option& option : options()) {
    if (option.in_file() && option.value.is_secret) (void)option.value.parse(config, "");
  }
  const auto loaded = load_yaml(yaml_document(config), "the printed file");
  return loaded ? loaded->config : Config();
}

// For an option that has no place in the file.
bool is_lost(const Option& option, const Config& config, const Config& loaded, bool is_given) {
  const std::string& name = option.config_name;
  if (name == "save") return !config.redis.dir.empty();
  if (name == "appendonly") return config.redis.appendonly;  // CONFIG GET says `yes` in any case
  if (name == "client-output-buffer-limit") return false;    // its classes are options of the file
  return is_given && option.has_effect && option.value.config_text != nullptr &&
         option.value.config_text(config) != option.value.config_text(loaded);
}

std::vector<std::string> missing_parts(const Config& config, const GivenOptions& given) {
  std::vector<std::string> parts;
  if (!config.redis.dir.empty())
    parts.push_back(fmt::format("--dir {}: give it as a flag", quote(config.redis.dir)));
  const Config loaded = as_loaded(config);
  for (const Option& option : directive_options()) {
    if (option.in_file() || !is_lost(option, config, loaded, given.contains(&option))) continue;
    parts.push_back(fmt::format("--{} {}: give it as a flag", option.config_name,
                                quote(option.value.config_text(config))));
  }
  if (!config.redis.users.empty()) parts.emplace_back("`user`: put these lines into acl.file");
  if (!config.redis.renamed.empty())
    parts.emplace_back("`rename-command`: give it as a flag, or forbid the commands in acl.file");
  for (const Option& option : options()) {
    if (option.in_file() && option.value.is_secret && !option.value.config_text(config).empty())
      parts.push_back(fmt::format("{}: replace *** with the secret", option.path));
  }
  if (config.cache.policy != EvictionPolicy::kNone && !config.given.cache_policy)
    parts.emplace_back("the wait for a confirmation: its cache.policy also evicts upgraded data");
  if (config.log.follows_path && !config.log.file.empty())
    parts.emplace_back("following a rotated `logfile`: send SIGHUP after each rotation");
  if (config.redis.replaced && !wants_members(config))
    parts.emplace_back("the closed peer port: this file opens it, see raft.peer_port");
  return parts;
}

}  // namespace

std::string printed_config(const Config& config, const GivenOptions& given,
                           std::vector<std::string>& warnings) {
  std::string text;
  for (const std::string& part : missing_parts(config, given)) {
    warnings.push_back("the printed file lacks " + part);
    text += fmt::format("# This file lacks {}\n", part);
  }
  if (!config.redis.users.empty() || !config.redis.renamed.empty()) text += kIncompleteLine;
  return text + (text.empty() ? "" : "\n") + yaml_document(config, given);
}

}  // namespace kvorum::config
