//   line = name { blank value } | "#" comment;  value = word | '"' text '"' | "'" text "'"
#include "config/redis_conf.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <vector>

#include "base/file_text.h"
#include "config/options.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

struct Directive {
  std::string name;
  std::string value;
};

// Empty unless every line is a directive.
std::vector<Directive> directives_in(std::string_view text) {
  std::vector<Directive> directives;
  for (text = without_byte_order_mark(text); !text.empty();) {
    const std::string_view line = without_blanks(take_line(text));
    if (line.empty() || line.starts_with('#')) continue;
    const size_t end = line.find_first_of(kBlanks);
    const std::string name = to_lower(line.substr(0, end));
    if (end == std::string_view::npos || name.starts_with('-') ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos) {
      return {};
    }
    std::string_view value = without_blanks(line.substr(end));
    const bool quoted = value.size() > 1 && value.front() == value.back() &&
                        (value.front() == '"' || value.front() == '\'');
    if (quoted) value = value.substr(1, value.size() - 2);
    directives.push_back({name, std::string(value)});
  }
  return directives;
}

class Translation {
 public:
  void add(const Directive& directive) {
    const auto& [name, value] = directive;
    const Option* option = find_config_name(name);
    if (name == "dir") {
      folder_ = value;
    } else if (name == "dbfilename") {
      dump_ = value;
    } else if (name == "appendonly") {
      has_log_ = to_lower(value) == "yes";
    } else if (name == "appenddirname") {
      log_folder_ = value;
    } else if (name == "user") {
      has_users_ = true;
    } else if (name == "cluster-enabled" && to_lower(value) == "yes") {
      config_.server.mode = ServerMode::kCluster;
    } else if (option != nullptr && option->value.is_secret) {
      secrets_.insert(option);
    } else if (option == nullptr || option->value.parse(config_, value)) {
      lacking_.insert(name);
    }
  }

  std::string text(std::string_view file_name) const {
    std::string text = fmt::format(
        "{}: this is a redis.conf, but --config takes YAML. The equivalent options are:\n{}",
        file_name, options_text());
    if (!lacking_.empty()) {
      text += fmt::format("These, or some of their values, have no equivalent: {}\n",
                          fmt::join(lacking_, ", "));
    }
    if (has_users_) text += "Put the lines that begin with `user` into the file acl.file.\n";
    const std::filesystem::path data = folder_ / (has_log_ ? log_folder_ : dump_);
    return text + fmt::format("To copy the data, start kvorum and run: kvorum import {}",
                              quote(data.string()));
  }

 private:
  std::string options_text() const {
    std::string text;
    for (const Option& option : options()) {
      if (!option.in_file()) continue;
      const std::string value = option.value.file_text(config_);
      if (secrets_.contains(&option)) {
        text += fmt::format("  {}: \"***\"  # as in the file\n", option.path);
      } else if (value != option.value.file_text(Config())) {
        text += fmt::format("  {}: {}\n", option.path, value);
      }
    }
    return text.empty() ? "  # none: the defaults are the same\n" : text;
  }

  Config config_;
  std::set<const Option*> secrets_;
  std::set<std::string> lacking_;
  std::filesystem::path folder_ = ".";
  std::string dump_ = "dump.rdb";
  std::string log_folder_ = "appendonlydir";
  bool has_log_ = false;
  bool has_users_ = false;
};

}  // namespace

std::optional<std::string> explain_redis_conf(std::string_view text, std::string_view file_name) {
  const std::vector<Directive> directives = directives_in(text);
  const auto is_known = [](const Directive& each) {
    return each.name.find('.') == std::string::npos && find_config_name(each.name) != nullptr;
  };
  if (std::ranges::none_of(directives, is_known)) return std::nullopt;
  Translation translation;
  for (const Directive& directive : directives) translation.add(directive);
  return translation.text(file_name);
}

}  // namespace kvorum::config
