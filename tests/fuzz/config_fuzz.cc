// Parses any bytes as a configuration file. An error must name the file. A configuration that loads
// must keep its meaning when it is printed, loaded again and edited.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "config/load.h"
#include "config/options.h"
#include "config/redis_reading.h"
#include "config/rewrite.h"

namespace {

using kvorum::Config;
using kvorum::config::find_path;
using kvorum::config::load_yaml;
using kvorum::config::Option;
using kvorum::config::options;

void check_same(const Config& left, const Config& right) {
  for (const Option& option : options()) {
    CHECK(option.value.config_text(left) == option.value.config_text(right), "{}",
          option.config_name);
  }
}

// Leaves out what would read other files.
void read_as_redis_conf(std::string_view text) {
  const auto directives = kvorum::config::parse_redis_conf(text, "fuzz.conf");
  if (!directives) return;
  Config config;
  kvorum::config::Errors errors;
  kvorum::config::RedisReading reading{config, errors};
  for (const auto& directive : *directives) {
    if (directive.name != "include") reading.read(directive);
  }
  for (const std::string& error : errors) CHECK(error.starts_with("fuzz.conf:"));

  const Option* const changed[] = {find_path("server.requirepass")};
  const auto edited = kvorum::config::edit_redis_conf(text, "fuzz.conf", changed, config);
  const auto again = kvorum::config::parse_redis_conf(edited.value(), "edited.conf");
  CHECK(again.value().back().text() == config.server.requirepass);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view text(reinterpret_cast<const char*>(data), size);
  read_as_redis_conf(text);
  auto loaded = load_yaml(text, "fuzz.yaml");
  if (!loaded) {
    CHECK(!loaded.error().empty());
    for (const std::string& error : loaded.error()) CHECK(error.starts_with("fuzz.yaml:"));
    return 0;
  }
  (void)kvorum::config::validate(loaded->config);

  // Secrets are not printed.
  Config shown = loaded->config;
  for (const Option& option : options()) {
    if (option.value.is_secret) (void)option.value.parse(shown, "");
  }
  auto printed = load_yaml(kvorum::config::yaml_document(shown), "printed.yaml");
  CHECK(printed.has_value(), "{}", printed.error().front());
  check_same(shown, printed->config);

  Config wanted = loaded->config;
  wanted.server.max_clients = 4321;
  wanted.server.requirepass = "a \"secret\" # word";
  const Option* const changed[] = {find_path("server.max_clients"),
                                   find_path("server.requirepass")};
  auto edited = kvorum::config::edit_yaml(text, "fuzz.yaml", changed, wanted);
  if (!edited) return 0;
  auto again = load_yaml(*edited, "edited.yaml");
  CHECK(again.has_value(), "{}", again.error().front());
  check_same(wanted, again->config);
  return 0;
}
