#include <fmt/format.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <sstream>

#include "base/file_text.h"
#include "config/load.h"
#include "config/other_formats.h"
#include "config/read_file.h"
#include "config/text.h"
#include "config/yaml_secret.h"

namespace kvorum::config {

namespace {

std::string joined(const std::string& section, const std::string& name) {
  return section.empty() ? name : section + "." + name;
}

bool is_section(const std::string& path) {
  return std::any_of(options().begin(), options().end(),
                     [&](const Option& option) { return option.path.starts_with(path + "."); });
}

// The position behind the first name of a secret option in `text`; npos if there is none.
size_t behind_secret_name(std::string_view text) {
  size_t first = std::string_view::npos;
  for (const Option& option : options()) {
    if (!option.in_file() || !option.value.is_secret) continue;
    const size_t found = text.find(option.name());
    if (found != std::string_view::npos) first = std::min(first, found + option.name().size());
  }
  return first;
}

bool sets_secret(std::string_view line) {
  const size_t end = behind_secret_name(line);
  if (end == std::string_view::npos || line.find('#') < end) return false;
  const size_t next = line.find_first_not_of("\"' ", end);
  return next != std::string_view::npos && line[next] == ':';
}

// Describes a value in a message.
std::string shown(const YAML::Node& node) {
  switch (node.Type()) {
    case YAML::NodeType::Scalar: {
      constexpr size_t kShownBytesMax = 60;
      const std::string& text = node.Scalar();
      // It may be a mistyped line, such as `requirepass=…`.
      const size_t bytes = std::min(kShownBytesMax, behind_secret_name(text));
      return "'" + (text.size() > bytes ? text.substr(0, bytes) + "…" : text) + "'";
    }
    case YAML::NodeType::Sequence:
      return "a list";
    case YAML::NodeType::Map:
      return "a section";
    default:
      return "nothing";
  }
}

// Records the line on which the last document starts.
class DocumentStart final : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark& mark) override { line = mark.line + 1; }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t,
                const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}

  int line = 0;
};

// The line of a second document; nothing if there is none. YAML::Load ignores all but the first
// document, and YAML::LoadAll never ends for input that starts with `,`.
std::optional<int> second_document(const std::string& text) {
  std::istringstream stream(text);
  YAML::Parser parser(stream);
  DocumentStart start;
  if (!parser.HandleNextDocument(start) || !parser.HandleNextDocument(start)) return std::nullopt;
  return start.line;
}

// The parser does not end a line there, so a comment would swallow the options that follow it.
bool has_lone_carriage_return(std::string_view text) {
  const auto lone = [](char byte, char next) {
    return byte == '\r' && next != '\r' && next != '\n';
  };
  return std::ranges::adjacent_find(text, lone) != text.end();
}

bool is_valid_yaml(const std::string& text) {
  try {
    YAML::Load(text);
    return true;
  } catch (const YAML::Exception&) {
    return false;
  }
}

// The parser's message may show a part of a secret, and may be about a line far below it.
void explain_syntax_error(const YAML::Exception& exception, const std::string& text,
                          std::string_view file_name, Errors& errors) {
  std::istringstream lines(text);
  std::string line;
  for (int number = 0; number <= exception.mark.line && std::getline(lines, line); ++number) {
    if (!sets_secret(line)) continue;
    const bool here = number == exception.mark.line;
    if (!here && (line.find(" *") != std::string::npos || is_valid_yaml(line))) continue;
    errors.push_back(
        fmt::format("{}:{}: this line is not valid YAML; if the secret is the cause, {}", file_name,
                    number + 1, kHowToQuote));
    if (here) return;
  }
  errors.push_back(fmt::format("{}:{}: {}", file_name, exception.mark.line + 1, exception.msg));
}

// Walks one document. Recursion is limited by the depth of the paths in the table.
class Walk {
 public:
  // `text` comes from as_parser_counts().
  Walk(std::string_view text, std::string_view file_name, FileConfig& result, Errors& errors)
      : text_(text), file_name_(file_name), result_(result), errors_(errors) {}

  void section(const YAML::Node& node, const std::string& path) {
    if (node.IsNull()) return;
    if (!node.IsMap()) {
      error(node, "{} must contain options, one 'name: value' per line, but is {}",
            path.empty() ? "the file" : "section '" + path + "'", shown(node));
      return;
    }
    std::set<std::string> seen;
    for (const auto& entry : node) {
      if (!entry.first.IsScalar()) {
        error(entry.first, "the name of an option must be one word, but is {}", shown(entry.first));
        continue;
      }
      const std::string written = joined(path, entry.first.Scalar());
      const std::string name(usual_spelling(written));
      if (!seen.insert(written).second || is_set_in_other_spelling(name, written)) {
        error(entry.first, "'{}' is set twice", name);
      } else if (const Option* option = find_path(name)) {
        value(*option, entry.first, entry.second);
      } else if (is_section(name)) {
        section(entry.second, written);
      } else if (entry.second.IsNull() && sets_secret(line_up_to_end_of(entry.first))) {
        error(entry.first, "a secret seems to be split at a comma or a colon; {}", kHowToQuote);
      } else {
        unknown(entry.first, path, name);
      }
    }
  }

 private:
  template <class... Args>
  void error(const YAML::Node& where, fmt::format_string<Args...> sentence, Args&&... args) {
    errors_.push_back(fmt::format("{}:{}: {}", file_name_, where.Mark().line + 1,
                                  fmt::format(sentence, std::forward<Args>(args)...)));
  }

  bool is_set_in_other_spelling(const std::string& name, const std::string& written) {
    return !is_section(name) && spellings_.emplace(name, written).first->second != written;
  }

  std::string_view line_up_to_end_of(const YAML::Node& key) const {
    const auto position = static_cast<size_t>(key.Mark().pos);
    const std::string_view before = text_.substr(0, position + key.Scalar().size());
    return before.substr(before.rfind('\n') + 1);
  }

  // False after an error.
  bool check_secret(const Option& option, const YAML::Node& key, const YAML::Node& node) {
    if (!node.IsScalar()) {
      error(key, "{} must be text, but YAML reads it as {}; {}", option.path, shown(node),
            kHowToQuote);
      return false;
    }
    // `server.requirepass` and `requirepass` in `server` are different names for YAML.
    if (secrets_.emplace(&option, node.Scalar()).first->second != node.Scalar()) {
      error(key, "'{}' is set twice", option.path);
      return false;
    }
    const std::optional<Misreading> found =
        find_misreading(text_, static_cast<size_t>(node.Mark().pos),
                        static_cast<size_t>(key.Mark().column), node.Scalar());
    if (!found) return true;
    // No client has to type raft.secret, so it works if all members read it the same way.
    const bool works =
        found->kind == Misreading::Kind::kDoubt ||
        (found->kind == Misreading::Kind::kControlCharacter && option.path == "raft.secret");
    (works ? result_.warnings : errors_)
        .push_back(fmt::format("{}:{}: {} {}; {}{}", file_name_, key.Mark().line + 1, option.path,
                               found->why, works ? "if that is not intended, " : "", kHowToQuote));
    return works;
  }

  void value(const Option& option, const YAML::Node& key, const YAML::Node& node) {
    std::string text;
    if (option.value.is_secret && !check_secret(option, key, node)) return;
    if (node.IsScalar() && node.Scalar().empty() && node.Tag().starts_with('!') &&
        node.Tag() != "!") {
      return error(key, "{} begins with !, which YAML reads as a tag; {}", option.path,
                   kHowToQuote);
    }
    if (node.IsNull()) {
      error(key, "{} has no value; remove the line to use the default ({})", option.path,
            option.value.file_text(Config()));
      return;
    }
    if (!scalar_or_list(option, node, text)) {
      error(key, "{} must be {}, but is {}", option.path, expected(option), shown(node));
      return;
    }
    if (MaybeError wrong = option.value.parse(result_.config, text)) {
      error(key, "{} must be {}{}", option.path, wrong->expected,
            option.value.is_secret ? "" : ", but is " + shown(node));
      return;
    }
    result_.entries.push_back({&option, key.Mark().line + 1});
  }

  static bool scalar_or_list(const Option& option, const YAML::Node& node, std::string& text) {
    if (node.IsScalar()) {
      text = node.Scalar();
      return true;
    }
    if (!option.value.is_list || !node.IsSequence()) return false;
    for (const YAML::Node& item : node) {
      if (!item.IsScalar()) return false;
      text += item.Scalar() + " ";
    }
    return true;
  }

  static std::string expected(const Option& option) {
    if (option.value.is_list) return "a list of words";
    Config scratch;
    // Every option except free text refuses a zero byte, and free text accepts any other text.
    MaybeError wrong = option.value.parse(scratch, std::string_view("\0", 1));
    return wrong ? wrong->expected : "text";
  }

  void unknown(const YAML::Node& key, const std::string& path, const std::string& name) {
    std::vector<std::string> names;
    std::vector<std::string> elsewhere;  // spelled like this, but in other sections
    for (const Option& option : options()) {
      if (!option.in_file()) continue;
      if (option.name() == key.Scalar() && option.section() != path) {
        elsewhere.push_back(option.path);
      }
      names.push_back(path.empty() ? option.section() : option.path);
    }
    if (!elsewhere.empty()) {
      return error(key, "unknown option '{}'; did you mean '{}'?", name,
                   fmt::join(elsewhere, "' or '"));
    }
    error(key, "unknown {} '{}'{}", path.empty() ? "section" : "option", name,
          suggestion(name, names));
  }

  const std::string_view text_;
  const std::string_view file_name_;
  FileConfig& result_;
  Errors& errors_;
  std::map<const Option*, std::string> secrets_;
  std::map<std::string, std::string> spellings_;
};

// The parser's messages about such lines do not mention the tab.
Errors tabs_in(std::string_view text, std::string_view file_name) {
  Errors errors;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = take_line(text);
    const size_t content = line.find_first_not_of(kBlanks);
    if (content == std::string_view::npos || line[content] == '#') continue;
    if (line.find('\t') > content) continue;
    errors.push_back(fmt::format("{}:{}: this line is indented with a tab; YAML needs spaces",
                                 file_name, number));
  }
  return errors;
}

}  // namespace

tl::expected<FileConfig, Errors> load_yaml(std::string_view text, std::string_view file_name) {
  Errors errors;
  FileConfig result;
  const std::string counted = as_parser_counts(text);
  try {
    if (text.size() > kFileBytesMax) {
      errors.push_back(fmt::format("{}: larger than {} bytes", file_name, kFileBytesMax));
      return tl::make_unexpected(std::move(errors));
    }
    if (has_lone_carriage_return(counted)) {
      errors.push_back(
          fmt::format("{}: a line ends with CR alone; save it with LF or CRLF", file_name));
      return tl::make_unexpected(std::move(errors));
    }
    const std::string whole(text);
    if (std::optional<int> line = second_document(whole)) {
      errors.push_back(fmt::format(
          "{}:{}: a second document starts here; a file must contain only one", file_name, *line));
    }
    Walk(counted, file_name, result, errors).section(YAML::Load(whole), "");
  } catch (const YAML::Exception& exception) {
    explain_syntax_error(exception, counted, file_name, errors);
  } catch (const std::exception& exception) {
    errors.push_back(fmt::format("{}: {}", file_name, exception.what()));
  }
  if (errors.empty()) return result;
  if (auto explained = advice_for_other_format(counted, file_name, FileFormat::kYaml)) {
    errors = {std::move(*explained)};
  } else if (Errors tabs = tabs_in(counted, file_name); !tabs.empty()) {
    errors = std::move(tabs);
  }
  const Errors traces = traces_of_pasting(counted, file_name);
  errors.insert(errors.begin(), traces.begin(), traces.end());
  return tl::make_unexpected(std::move(errors));
}

tl::expected<FileConfig, Errors> load_file(const std::string& path) {
  const Result<std::string> text = read_file(path);
  if (!text) return tl::make_unexpected(Errors{text.error().message});
  return load_yaml(*text, path);
}

}  // namespace kvorum::config
