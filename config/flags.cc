#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>

#include "config/load.h"
#include "config/printed_config.h"
#include "config/redis_reading.h"
#include "config/secrets.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

constexpr std::string_view kProgram = "kvorum";

// Turns `--server.io_threads=2` into `--server.io-threads` and `2`, so that both spellings of a
// name work and an empty value after `=` is kept. `--replica` needs no value. The result is in
// reverse order, as CLI11 expects it.
std::vector<std::string> normalise(const std::vector<std::string>& given) {
  std::vector<std::string> arguments;
  bool is_value = false;
  for (size_t i = 0; i < given.size(); ++i) {
    std::string argument = given[i];
    if (is_value || !argument.starts_with("--")) {
      arguments.push_back(std::move(argument));
      is_value = false;
      continue;
    }
    const size_t equals = argument.find('=');
    std::string name = argument.substr(0, equals);
    std::replace(name.begin(), name.end(), '_', '-');
    name = fmt::format("--{}", usual_spelling(std::string_view(name).substr(2)));
    is_value = equals == std::string::npos && !is_switch(name);
    const bool alone = is_value && (i + 1 == given.size() || given[i + 1].starts_with("--"));
    const bool means_yes = alone && name == "--replica";
    arguments.push_back(std::move(name));
    if (means_yes) {
      arguments.emplace_back("yes");
      is_value = false;
    }
    if (equals != std::string::npos) arguments.push_back(argument.substr(equals + 1));
  }
  std::reverse(arguments.begin(), arguments.end());
  return arguments;
}

std::string first_sentence(const std::string& doc) {
  size_t end = doc.find(". ");
  return end == std::string::npos ? doc.substr(0, doc.find_last_not_of('.') + 1)
                                  : doc.substr(0, end);
}

std::string default_text(const Option& option) {
  const std::string text = option.value.file_text(Config());
  return option.doc.find("0 is automatic") != std::string::npos ? text + ": automatic" : text;
}

class Flags {
 public:
  Flags() : app_("Runs a node. It also accepts a redis.conf, and the flags of redis-server.") {
    app_.name(fmt::format("{} run", kProgram));
    app_.allow_extras();
    app_.set_help_flag("");
    app_.get_formatter()->column_width(40);
    app_.add_option("--config", file, "Read options from this YAML file")->type_name("FILE");
    app_.add_flag("--check-config", check, "Check the configuration, report errors, and exit");
    app_.add_flag("--print-config", print, "Print the configuration in the file format, and exit");
    app_.add_flag("--version,-v", version, "Print the version, and exit");
    app_.add_flag("--help,-h", help, "Print this help, and exit");
    for (const Option& option : options()) {
      if (option.in_file()) add(option);
    }
  }

  void parse(const std::vector<std::string>& arguments, Errors& errors) {
    try {
      app_.parse(normalise(arguments));
    } catch (const CLI::ArgumentMismatch& mismatch) {
      errors.push_back(fmt::format("a flag needs a value: {}", mismatch.what()));
    } catch (const CLI::Error& error) {
      errors.push_back(error.what());
    }
    refuse_extras(errors);
  }

  void apply(Config& config, GivenOptions& given, Errors& errors, Errors& warnings) const {
    for (const auto& [option, flag] : flags_) {
      if (flag->count() == 0) continue;
      given.insert(option);
      const CLI::results_t& values = flag->results();
      const std::string text =
          option->value.is_list ? fmt::format("{}", fmt::join(values, " ")) : values.back();
      if (option->value.is_secret) note_given_secret(config, option->path, text, warnings);
      if (option->value.is_secret && text.empty()) {
        const bool removes = !option->value.config_text(config).empty();
        warnings.push_back(
            fmt::format("--{} is empty, and {}", option->long_flag(),
                        removes ? "removes the secret that was configured" : "sets no secret"));
      }
      if (MaybeError wrong = option->value.parse(config, text)) {
        errors.push_back(fmt::format("--{} must be {}, but is '{}'", option->long_flag(),
                                     wrong->expected, text));
      }
    }
  }

  bool has_data_dir() const { return app_.count("--data-dir") > 0; }
  std::string help_text() { return app_.help(); }

  std::string file;
  bool check = false;
  bool print = false;
  bool version = false;
  bool help = false;

 private:
  void add(const Option& option) {
    std::string names = "--" + option.long_flag();
    if (!option.flag.empty()) names = "--" + option.flag + "," + names;
    CLI::Option* flag = app_.add_option(names);
    flag->expected(1)
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
        ->type_name(option.value.type)
        ->group(option.section())
        ->description(fmt::format("{} [{}]", first_sentence(option.doc), default_text(option)));
    flags_.emplace_back(&option, flag);
  }

  std::vector<std::string> all_names() const {
    std::vector<std::string> names;
    for (const CLI::Option* option : app_.get_options()) {
      for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
    }
    for (const Option& option : directive_options()) {
      if (option.config_name != option.path) names.push_back("--" + option.config_name);
    }
    return names;
  }

  // The argument after an unknown flag is assumed to be its value and not reported separately.
  void refuse_extras(Errors& errors) const {
    const bool has_secret = std::ranges::any_of(
        flags_, [](const auto& each) { return each.first->value.is_secret && *each.second; });
    bool behind_unknown = false;
    for (const std::string& extra : app_.remaining()) {
      if (has_secret && !behind_unknown && !extra.starts_with("--")) {
        errors.emplace_back("unexpected argument; put a secret with spaces between single quotes");
      } else if (extra.starts_with("-")) {
        errors.push_back(fmt::format("unknown flag '{}'{}", extra, suggestion(extra, all_names())));
        behind_unknown = true;
      } else if (!behind_unknown) {
        errors.push_back(fmt::format(
            "unexpected argument '{}'; options are flags, and a file is given with --config",
            extra));
      } else {
        behind_unknown = false;
      }
    }
  }

  CLI::App app_;
  std::vector<std::pair<const Option*, CLI::Option*>> flags_;
};

std::string as_lines(const Errors& errors) {
  std::string lines;
  for (const std::string& error : errors) lines += fmt::format("{}: {}\n", kProgram, error);
  return lines;
}

Startup stop(int exit_code, std::string output, const Errors& errors = {}) {
  Startup startup;
  startup.exit_code = exit_code;
  startup.output = std::move(output);
  startup.errors = as_lines(errors);
  return startup;
}

void append(Errors& errors, const Errors& more, const std::string& prefix = {}) {
  for (const std::string& error : more) errors.push_back(prefix + error);
}

// Later sources win: the file, secrets from the environment, Redis' flags, our own.
Startup configure(const CommandLine& line, const Flags& flags, GivenOptions& given, Errors& errors,
                  Errors& warnings) {
  Startup startup;
  RedisReading redis{startup.config, errors};
  if (line.replaces_redis) redis.use_redis_defaults();
  bool has_data_dir = flags.has_data_dir();
  std::error_code ignored;
  if (!line.redis_conf.empty()) {
    if (line.redis_conf != "-") startup.file = std::filesystem::absolute(line.redis_conf, ignored);
    startup.config.redis.has_conf = true;
    redis.read_conf(line.redis_conf);
  } else if (!flags.file.empty()) {
    startup.file = std::filesystem::absolute(flags.file, ignored).string();
    auto loaded = load_file(flags.file);
    if (loaded) {
      startup.config = std::move(loaded->config);
      warnings = std::move(loaded->warnings);
      for (const FileEntry& entry : loaded->entries) given.insert(entry.option);
      has_data_dir |=
          std::ranges::count(loaded->entries, find_path("node.data_dir"), &FileEntry::option) > 0;
    } else {
      append(errors, loaded.error());
    }
  }
  read_secrets(startup.config, errors, warnings);
  for (const Directive& directive : line.directives) redis.read(directive);
  flags.apply(startup.config, given, errors, warnings);
  redis.finish(has_data_dir);
  for (const auto& [name, value] : redis.last_values) given.insert(find_directive(name));
  startup.notes = std::move(redis.warnings);
  return startup;
}

}  // namespace

Startup start_up(int argc, const char* const* argv, std::string_view version,
                 std::string_view help) {
  constexpr int kUsageError = 2;
  constexpr int kConfigError = 1;
  Flags flags;
  Errors errors;
  const CommandLine line = divide_command_line({argv, static_cast<size_t>(argc)});
  flags.parse(line.own, errors);
  if (flags.help) return stop(0, help.empty() ? flags.help_text() : std::string(help));
  if (flags.version) return stop(0, fmt::format("{} {}\n", kProgram, version));
  if (!errors.empty()) {
    errors.push_back(fmt::format("'{} run --help' lists the flags", kProgram));
    return stop(kUsageError, "", errors);
  }

  Errors warnings;
  GivenOptions given;
  Startup startup = configure(line, flags, given, errors, warnings);
  if (flags.print || flags.check) append(warnings, startup.notes);
  if (errors.empty()) append(errors, validate(startup.config));
  if (!errors.empty()) return stop(kConfigError, "", errors);
  if (flags.print) {
    std::string printed = printed_config(startup.config, given, warnings);
    return stop(0, std::move(printed), warnings);
  }
  startup.errors = as_lines(warnings);
  startup.check = flags.check;
  startup.run = !startup.check;
  if (startup.check) startup.output = "ok\n";
  return startup;
}

}  // namespace kvorum::config
