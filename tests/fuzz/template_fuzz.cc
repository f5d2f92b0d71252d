// Reads any bytes as a template. One that is accepted names only keys of its pattern. It renders,
// or names the key that prevents it.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "cli/watch/template.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace cli = kvorum::cli;
  const auto parsed =
      cli::Template::parse({reinterpret_cast<const char*>(data), size}, "conf/*", "conf/");
  if (!parsed) return 0;
  for (const std::string& key : parsed->keys()) CHECK(key.starts_with("conf/"));
  cli::KeyValues values;
  values.keys["conf/a"] = {"string", "text", {}, {}};
  values.keys["conf/web"] = {"hash", "", {{"a", R"({"host":"h.example","tags":["t"]})"}}, {}};
  const auto text = parsed->render(values);
  CHECK(text || text.error().message.find("conf/") != std::string::npos);
  (void)parsed->doubt(values);
  return 0;
}
