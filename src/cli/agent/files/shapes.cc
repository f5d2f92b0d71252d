#include "cli/agent/files/shapes.h"

#include <algorithm>
#include <cmath>

#include "base/time_text.h"

namespace kvorum::cli::agent {

namespace {

Result<Json> shaped_as(Json value) {
  return Result<Json>(tl::in_place, std::move(value));
}

Result<Json> shaped_map(std::string_view path, const Json& value, Shape of_values) {
  const auto blocks = blocks_in(path, value);
  if (!blocks) return tl::unexpected(blocks.error());
  Json map = Json::object();
  for (const Json* block : *blocks) {
    for (const auto& [key, member] : block->get_ref<const Json::object_t&>()) {
      if (member.is_null()) continue;
      Result<Json> one = shaped(fmt::format("{}.{}", path, key), member, of_values);
      if (!one) return one;
      map[key] = std::move(*one);
    }
  }
  return shaped_as(std::move(map));
}

Result<Json> shaped_number(std::string_view path, const Json& value, Shape shape) {
  const bool may_be_negative = shape == Shape::kPort;
  const uint32_t most = shape == Shape::kSize ? INT32_MAX : UINT16_MAX;
  const double number = value.is_number() ? value.get<double>() : NAN;
  if (number == std::floor(number) && number <= most && (number >= 0 || may_be_negative)) {
    return shaped_as(static_cast<uint32_t>(std::max(number, 0.0)));
  }
  return fail("{} must be a whole number from {} to {}, without quotes", path,
              may_be_negative ? -1 : 0, most);
}

}  // namespace

Result<std::vector<const Json*>> blocks_in(std::string_view path, const Json& value) {
  if (value.is_object()) return std::vector{&value};
  std::vector<const Json*> blocks;
  for (const Json& element : value) {
    if (!element.is_object()) return fail("{} must be an object, between {{ and }}", path);
    blocks.push_back(&element);
  }
  return blocks;
}

Result<Json> shaped(std::string_view path, const Json& value, Shape shape) {
  const auto is_text = [](const Json& each) { return each.is_string(); };
  const auto must_be = [&](bool is, std::string_view what) -> Result<Json> {
    if (!is) return fail("{} must be {}", path, what);
    return shaped_as(value);
  };
  switch (shape) {
    case Shape::kText:
      return must_be(is_text(value), "a text in quotes");
    case Shape::kFlag:
      return must_be(value.is_boolean(), "true or false, without quotes");
    case Shape::kCount:
    case Shape::kPort:
    case Shape::kSize:
      return shaped_number(path, value, shape);
    case Shape::kDuration:
      return must_be(is_text(value) && parse_duration(value.get<std::string>()),
                     R"(a duration such as "10s")");
    case Shape::kTexts:
      return must_be(value.is_array() && std::all_of(value.begin(), value.end(), is_text),
                     R"(a list of texts, such as ["a", "b"])");
    case Shape::kTextMap:
      return shaped_map(path, value, Shape::kText);
    case Shape::kDurationMap:
      return shaped_map(path, value, Shape::kDuration);
    case Shape::kTextsMap:
      break;
  }
  return shaped_map(path, value, Shape::kTexts);
}

}  // namespace kvorum::cli::agent
