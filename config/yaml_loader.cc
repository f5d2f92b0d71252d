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
#include "config/read_file.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

constexpr std::string_view kHowToQuote =
    "write it on one line between single quotes, and double each single quote in it";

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

// Why YAML may have read another secret than the one that was typed. It never shows the secret.
struct Doubt {
  enum class Kind : uint8_t { kLoss, kControlCharacter, kOrdinaryYaml };
  Kind kind;
  std::string_view why;
};

// How `value` is written without any special syntax, if its first character is `first`.
std::string literal_form(const std::string& value, char first) {
  if (first == '"') return quote(value);
  if (first != '\'') return value;
  std::string form = "'";
  for (const char byte : value) form.append(byte == '\'' ? 2 : 1, byte);
  return form + '\'';
}

// `rest` follows a secret that was read literally, up to the end of the line.
std::optional<Doubt> doubt_about_rest(std::string_view rest, bool is_quoted) {
  using enum Doubt::Kind;
  const std::string_view words = without_blanks(rest);
  if (words.empty() || words.starts_with(',') || words.starts_with('}')) return std::nullopt;
  if (!words.starts_with('#') || rest == words) return {{kLoss, "has characters that YAML drops"}};
  if (is_quoted) return std::nullopt;
  // "one #two" looks like a password. "one # two", "one  #two" and "one #two three" do not.
  const bool one_word = rest.starts_with(" #") && words.find_first_of(kBlanks) == words.npos;
  return {{one_word ? kLoss : kOrdinaryYaml, "ends before the #, which begins a comment"}};
}

// Compares the secret in `node` with what stands at its position in `text`.
std::optional<Doubt> doubt_about_secret(std::string_view text, const YAML::Node& node) {
  using enum Doubt::Kind;
  const std::string& value = node.Scalar();
  std::string_view behind =
      text.substr(std::min(static_cast<size_t>(node.Mark().pos), text.size()));
  const std::string typed(without_blanks(take_line(behind)));
  const bool is_quoted = typed[0] == '"' || typed[0] == '\'';
  if (const std::string form = literal_form(value, typed[0]); typed.starts_with(form)) {
    return doubt_about_rest(std::string_view(typed).substr(form.size()), is_quoted);
  }
  if (typed[0] == '!' && !typed.starts_with("!!str ")) {
    return {{kLoss, "begins with !, which YAML reads as a tag"}};
  }
  if (typed[0] == '&' && text.find('*' + typed.substr(1, typed.find(' ') - 1)) == text.npos) {
    return {{kLoss, "begins with &, which YAML reads as an anchor"}};
  }
  if (is_quoted && typed.rfind(typed[0]) == 0) return {{kLoss, "has no closing quote on its line"}};
  const auto is_control = [](unsigned char byte) { return byte < ' '; };
  if (value.ends_with('\n') || (typed[0] == '"' && std::ranges::any_of(value, is_control))) {
    return {{kControlCharacter, "gets a line break or a control character from YAML"}};
  }
  return {{kOrdinaryYaml, "is not read literally by YAML"}};
}

// Walks one document. Recursion is limited by the depth of the paths in the table.
class Walk {
 public:
  Walk(std::string_view text, std::string_view file_name, FileConfig& result, Errors& errors)
      : text_(text), file_name_(file_name), result_(result), errors_(errors) {}

  void section(const YAML::Node& node, const std::string& path) {
    if (node.IsNull()) return;
    if (!node.IsMap() && path.empty()) {
      return error(node,
                   "the file must contain options, one 'name: value' per line. If it is a "
                   "redis.conf, 'kvorum {}' starts a node with it",
                   file_name_);
    }
    if (!node.IsMap()) {
      return error(node, "section '{}' must contain options, one 'name: value' per line, but is {}",
                   path, shown(node));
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
    const std::optional<Doubt> found = doubt_about_secret(text_, node);
    if (!found) return true;
    // No client has to type raft.secret, so it works if all members read it the same way.
    const bool works =
        found->kind == Doubt::Kind::kOrdinaryYaml ||
        (found->kind == Doubt::Kind::kControlCharacter && option.path == "raft.secret");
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
  // The parser would decode UTF-16 and UTF-32, and its positions would not be those of `text`.
  if (text.find('\0') != std::string_view::npos) {
    errors.push_back(fmt::format("{}: this is UTF-16 or no text; save it as UTF-8", file_name));
  } else if (has_lone_carriage_return(text)) {
    errors.push_back(
        fmt::format("{}: a line ends with CR alone; save it with LF or CRLF", file_name));
  }
  if (!errors.empty()) return tl::make_unexpected(std::move(errors));
  // The parser's positions do not count a byte order mark.
  const std::string whole(text);
  text = without_byte_order_mark(text);
  try {
    if (std::optional<int> line = second_document(whole)) {
      errors.push_back(fmt::format(
          "{}:{}: a second document starts here; a file must contain only one", file_name, *line));
    }
    Walk(text, file_name, result, errors).section(YAML::Load(whole), "");
  } catch (const YAML::Exception& exception) {
    explain_syntax_error(exception, whole, file_name, errors);
  } catch (const std::exception& exception) {
    errors.push_back(fmt::format("{}: {}", file_name, exception.what()));
  }
  if (errors.empty()) return result;
  if (Errors tabs = tabs_in(text, file_name); !tabs.empty()) errors = std::move(tabs);
  return tl::make_unexpected(std::move(errors));
}

tl::expected<FileConfig, Errors> load_file(const std::string& path) {
  const Result<std::string> text = read_text_file(path);
  if (!text) return tl::make_unexpected(Errors{text.error().message});
  return load_yaml(*text, path);
}

}  // namespace kvorum::config
