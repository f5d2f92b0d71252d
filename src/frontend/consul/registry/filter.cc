#include "frontend/consul/registry/filter.h"

#include <algorithm>
#include <span>

#include "base/function_ref.h"
#include "frontend/consul/json.h"

namespace kvorum::consul::registry {

namespace {

constexpr int kFilterDepthMax = 32;
using Path = std::span<const std::string>;

std::string json_string(std::string_view text) {
  std::string json;
  append_quoted(json, text);
  return json;
}

// A name that ends with a dot has members.
bool is_selector(Shape shape, Path path) {
  constexpr std::string_view kNames[] = {
      " ID Node Address Datacenter TaggedAddresses. Meta. ",
      " ID Service Kind Tags Address TaggedAddresses. Meta. Port Weights. EnableTagOverride ",
      " Node CheckID Name Status Notes Output ServiceID ServiceName ServiceTags Type ",
      " ID Node Address Datacenter TaggedAddresses. NodeMeta. ServiceKind ServiceID ServiceName"
      " ServiceTags ServiceAddress ServiceTaggedAddresses. ServiceWeights. ServiceMeta."
      " ServicePort ServiceEnableTagOverride "};
  if (path.empty()) return false;
  const std::string& first = path.front();
  if (shape == Shape::kHealthEntry) {
    if (first == "Node") return is_selector(Shape::kNode, path.subspan(1));
    if (first == "Service") return is_selector(Shape::kService, path.subspan(1));
    return first == "Checks" && (path.size() == 1 || is_selector(Shape::kCheck, path.subspan(1)));
  }
  const auto lists = [&](std::string_view end) {
    return kNames[static_cast<size_t>(shape)].find(fmt::format(" {}{}", first, end)) !=
           std::string_view::npos;
  };
  return lists(". ") || (path.size() == 1 && lists(" "));
}

// The value that a field of the service mesh has in every instance, or nothing.
std::string_view mesh_value_of(Shape shape, const std::string& selector) {
  const std::string_view start = shape == Shape::kHealthEntry    ? "Service."
                                 : shape == Shape::kCatalogEntry ? "Service"
                                                                 : "";
  if (shape == Shape::kNode || shape == Shape::kCheck || !selector.starts_with(start)) return {};
  const std::string_view rest = std::string_view(selector).substr(start.size());
  if (rest == "Connect.Native") return "false";
  return rest == "Proxy.DestinationServiceName" || rest == "Proxy.DestinationServiceID" ? R"("")"
                                                                                        : "";
}

class FilterParser {
 public:
  FilterParser(std::string_view text, Shape shape) : rest_(text), shape_(shape) {}

  Result<Filter> parse() {
    skip(0);
    Filter filter = rest_.empty() ? Filter() : list(Filter::Kind::kAny, 0);
    if (!rest_.empty()) expected(R"("and" or "or")");
    if (!error_.empty()) return fail("Failed to create boolean expression evaluator: {}", error_);
    return filter;
  }

 private:
  static constexpr std::string_view kWordEnds = " \t\r\n()[]\"`=!.<>'";

  // The empty rest ends all loops.
  void reject(std::string why) {
    if (error_.empty()) error_ = std::move(why);
    rest_ = {};
  }

  void expected(std::string_view what) {
    reject(fmt::format("expected {} at {}", what,
                       rest_.empty() ? "the end" : json_string(rest_.substr(0, 20))));
  }

  void skip(size_t bytes) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n", bytes), rest_.size()));
  }

  std::string_view next_word() const { return rest_.substr(0, rest_.find_first_of(kWordEnds)); }

  bool take(std::string_view token) {
    const bool is_word = kWordEnds.find(token.front()) == std::string_view::npos;
    if (is_word ? next_word() != token : !rest_.starts_with(token)) return false;
    skip(token.size());
    return true;
  }

  std::string word_or_string() {
    if (!rest_.starts_with('"') && !rest_.starts_with('`')) {
      std::string word(next_word());
      if (word.empty()) expected("a selector, or a value in double quotes");
      skip(word.size());
      return word;
    }
    const char quote = rest_.front();
    size_t end = 1;
    for (; end < rest_.size() && rest_[end] != quote; ++end) {
      if (quote == '"' && rest_[end] == '\\') ++end;
    }
    const Json text = quote == '"' ? parse_json(rest_.substr(0, end + 1)).value_or(Json())
                                   : Json(rest_.substr(1, end - 1));
    if (end >= rest_.size() || !text.is_string()) {
      expected("a string as in JSON");
      return {};
    }
    skip(end + 1);
    return text.get<std::string>();
  }

  // A selector, or a value such as 1.5.
  std::vector<std::string> operand() {
    std::vector<std::string> parts{word_or_string()};
    while (true) {
      const bool in_brackets = take("[");
      if (!in_brackets && !take(".")) return parts;
      parts.push_back(word_or_string());
      if (in_brackets && !take("]")) expected("]");
    }
  }

  Filter list(Filter::Kind kind, int depth) {
    const bool is_any = kind == Filter::Kind::kAny;
    Filter filter{kind};
    do {
      filter.operands.push_back(is_any ? list(Filter::Kind::kAll, depth) : factor(depth));
    } while (take(is_any ? "or" : "and"));
    return filter;
  }

  Filter factor(int depth) {
    if (depth > kFilterDepthMax) reject(fmt::format("it has over {} levels", kFilterDepthMax));
    if (take("not")) return {Filter::Kind::kNot, {factor(depth + 1)}};
    if (!take("(")) return comparison();
    Filter inner = list(Filter::Kind::kAny, depth + 1);
    if (!take(")")) expected(")");
    return inner;
  }

  Filter comparison() {
    std::vector<std::string> selector = operand();
    std::vector<std::string> value;
    Filter filter{.kind = Filter::Kind::kEquals, .negated = take("!=")};
    if (filter.negated || take("==")) {
      value = operand();
    } else if (take("is")) {
      filter = {.kind = Filter::Kind::kIsEmpty, .negated = take("not")};
      if (!take("empty")) expected(R"("empty")");
    } else {
      filter = {.kind = Filter::Kind::kContains, .negated = take("not")};
      const bool is_reversed = take("in");
      if (!is_reversed && !take("contains")) {
        expected("an operator that kvorum supports (==, !=, in, contains, is empty)");
      }
      value = operand();
      if (is_reversed) selector.swap(value);
    }
    filter.value = json_string(fmt::format("{}", fmt::join(value, ".")));
    const std::string dotted = fmt::format("{}", fmt::join(selector, "."));
    if (const std::string_view constant = mesh_value_of(shape_, dotted); !constant.empty()) {
      return {filter.accepts(constant) ? Filter::Kind::kAll : Filter::Kind::kAny};
    }
    if (!is_selector(shape_, selector)) {
      reject(fmt::format(R"(Selector "{}" is not valid, or kvorum does not support it)", dotted));
    }
    for (const std::string& name : selector) filter.path.push_back(json_string(name));
    return filter;
  }

  std::string_view rest_;
  const Shape shape_;
  std::string error_;
};

// Removes a name or value, and the separator after it.
std::string_view take_json(std::string_view& json) {
  size_t end = 0;
  int depth = 0;
  for (bool in_string = false; end < json.size(); ++end) {
    const char c = json[end];
    if (c == '\\') ++end;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '[' || c == '{') ++depth;
    if (c == ']' || c == '}') --depth;
    if (depth == 0 && (c == ',' || c == ':')) break;
  }
  const std::string_view taken = json.substr(0, end);
  json.remove_prefix(std::min(end + 1, json.size()));
  return taken;
}

std::string_view inside(std::string_view json) {
  return json.substr(1, json.size() - 2);
}

// Empty if there is none.
std::string_view member_of(std::string_view json, std::string_view name) {
  if (!json.starts_with('{')) return {};
  for (json = inside(json); !json.empty(); take_json(json)) {
    if (take_json(json) == name) return take_json(json);
  }
  return {};
}

bool any_element(std::string_view list, FunctionRef<bool(std::string_view)> test) {
  for (list = inside(list); !list.empty();) {
    if (test(take_json(list))) return true;
  }
  return false;
}

std::string decoded(std::string_view json) {
  if (json.find('\\') == std::string_view::npos) return std::string(inside(json));
  return parse_json(json).value_or(Json("")).get<std::string>();
}

bool holds(const Filter& filter, std::string_view json) {
  const std::string_view value = filter.value;
  if (filter.kind == Filter::Kind::kIsEmpty) {
    return json.empty() || json == "null" || json == "[]" || json == "{}" || json == R"("")";
  }
  if (json.starts_with('[')) {
    return any_element(json, [&](std::string_view element) { return element == value; });
  }
  const bool is_string = json.starts_with('"');
  if (filter.kind == Filter::Kind::kEquals) {
    return !json.empty() && json == (is_string ? value : inside(value));
  }
  if (is_string) return decoded(json).find(decoded(value)) != std::string::npos;
  return !member_of(json, value).empty();
}

bool holds_at(const Filter& filter, Path path, std::string_view json) {
  if (path.empty()) return holds(filter, json) != filter.negated;
  if (json.starts_with('[')) {
    return any_element(json, [&](std::string_view one) { return holds_at(filter, path, one); });
  }
  std::string_view member = member_of(json, path.front());
  // Replies leave out the empty Kind of an ordinary service.
  if (path.front() == R"("Kind")" && member_of(json, R"("Weights")").starts_with('{')) {
    member = R"("")";
  }
  return holds_at(filter, member.empty() ? Path() : path.subspan(1), member);
}

}  // namespace

Result<Filter> Filter::parse(std::string_view text, Shape shape) {
  if (text.size() > kFilterBytesMax) return fail("?filter has over {} bytes", kFilterBytesMax);
  return FilterParser(text, shape).parse();
}

Filter Filter::member_is(std::string_view name, std::string_view value) {
  return {.kind = Kind::kEquals, .path = {json_string(name)}, .value = json_string(value)};
}

bool Filter::accepts(std::string_view json) const {
  const auto accept = [json](const Filter& operand) { return operand.accepts(json); };
  if (kind == Kind::kAll) return std::ranges::all_of(operands, accept);
  if (kind == Kind::kAny) return std::ranges::any_of(operands, accept);
  if (kind == Kind::kNot) return std::ranges::none_of(operands, accept);
  return holds_at(*this, path, json);
}

}  // namespace kvorum::consul::registry
