#include "config/secrets.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "base/file_text.h"
#include "config/options.h"
#include "config/read_file.h"

namespace kvorum::config {

namespace {

// KVORUM_SERVER_REQUIREPASS
std::string variable_of(const Option& option) {
  std::string name = "KVORUM_" + option.path;
  std::ranges::transform(name, name.begin(), [](unsigned char byte) {
    return byte == '.' ? '_' : static_cast<char>(std::toupper(byte));
  });
  return name;
}

void read_secret(const Option& option, Config& config, std::vector<std::string>& errors,
                 std::vector<std::string>& warnings) {
  const std::string variable = variable_of(option);
  const std::string file_variable = variable + "_FILE";
  const char* text = std::getenv(variable.c_str());
  const char* file = std::getenv(file_variable.c_str());
  std::string secret = text == nullptr ? "" : text;
  std::string given = secret;
  if (text != nullptr && file != nullptr) {
    errors.push_back(fmt::format("set {} or {}, not both", variable, file_variable));
  } else if (file != nullptr) {
    const Result<std::string> content = read_text_file(file);
    if (!content)
      return errors.push_back(fmt::format("{}: {}", file_variable, content.error().message));
    given = *content;
    secret = line_with_secret(given);
    if (secret.empty()) errors.push_back(fmt::format("{}: {} is empty", file_variable, file));
  }
  if (text == nullptr && file == nullptr) return;
  // Usually the result of a misspelled or missing variable in a script or a compose file.
  if (file == nullptr && secret.empty() && !option.value.config_text(config).empty()) {
    errors.push_back(fmt::format("{} is empty, but the file sets {}: remove one of them", variable,
                                 option.path));
  } else if (file == nullptr && secret.empty()) {
    warnings.push_back(fmt::format("{} is empty, so it sets no {}", variable, option.path));
  }
  note_given_secret(config, option.path, given, warnings);
  // Otherwise the value keeps its bytes, or a cluster would take an upgrade for an edit.
  const bool edited =
      file != nullptr || secret.ends_with('\r') || secret.starts_with(kByteOrderMark);
  if (edited && secret.find('\n') == std::string::npos) secret = std::string(meant_secret(secret));
  if (MaybeError wrong = option.value.parse(config, secret)) {
    errors.push_back(fmt::format("{} must be {}", variable, wrong->expected));
  }
}

// The option of `flag`, as given on the command line but without a value, if it sets a secret.
const Option* secret_option(std::string_view flag) {
  if (!flag.starts_with("--")) return nullptr;
  std::string name(flag.substr(2));
  std::ranges::replace(name, '_', '-');
  for (const Option& option : directive_options()) {
    const bool matches =
        name == option.flag || name == option.long_flag() || name == option.config_name;
    if (option.value.is_secret && matches && !name.empty()) return &option;
  }
  return nullptr;
}

}  // namespace

void read_secrets(Config& config, std::vector<std::string>& errors,
                  std::vector<std::string>& warnings) {
  for (const Option& option : options()) {
    if (option.in_file() && option.value.is_secret) read_secret(option, config, errors, warnings);
  }
}

void note_given_secret(Config& config, const std::string& path, const std::string& given,
                       std::vector<std::string>& warnings) {
  config.verbatim_secrets.erase(path);
  if (meant_secret(line_with_secret(given)) != given) config.verbatim_secrets[path] = given;
  if (without_blanks(given).find('\n') == std::string_view::npos) return;
  warnings.push_back(fmt::format(
      "{} has several lines. The first is enough if they come from a file, but not from a variable "
      "or flag: use one line",
      path));
}

std::set<std::string> other_forms_of_secret(const Config& config, const std::string& path,
                                            const std::string& secret) {
  const auto found = config.verbatim_secrets.find(path);
  if (found == config.verbatim_secrets.end()) return {};
  const std::string& given = found->second;
  if (secret != given && secret != meant_secret(line_with_secret(given))) return {};  // CONFIG SET
  std::set<std::string> forms{given, std::string(meant_secret(given)),
                              verbatim_secret(config, path, secret)};
  forms.erase(secret);
  return forms;
}

void hide_secrets(int argc, char** argv) {
  auto hide = [](char* text) { std::memset(text, '*', std::strlen(text)); };
  for (int i = 1; i < argc; ++i) {
    const size_t name_bytes = std::strcspn(argv[i], "= ");
    const Option* option = secret_option({argv[i], name_bytes});
    if (option == nullptr) continue;
    if (argv[i][name_bytes] != '\0') {
      hide(argv[i] + name_bytes + 1);
    } else if (++i < argc && !option->has_words) {
      hide(argv[i]);  // of several words, the first names a user or a command
    }
    while (option->has_words && i + 1 < argc && std::strncmp(argv[i + 1], "--", 2) != 0)
      hide(argv[++i]);
  }
}

}  // namespace kvorum::config
