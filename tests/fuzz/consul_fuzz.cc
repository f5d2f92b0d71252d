// Consul's requests, durations, definitions and filters. Whatever is stored must render as JSON.
//
//   line = url " " body | key " " value | "? " filter
#include "base/check.h"
#include "base/split.h"
#include "base/time_text.h"
#include "frontend/consul/registry/filter.h"
#include "frontend/consul/registry/renderer.h"
#include "tests/consul/offline_registry.h"

namespace kvorum::consul::registry {
namespace {

constexpr const char* kHost = "192.0.2.1";

void render_all(const OfflineRegistry& registry, std::string_view expression) {
  const Result<Filter> filter = Filter::parse(expression, Shape::kHealthEntry);
  const Caller caller = registry.caller(kHost);
  for (const Record* record : registry.index.under("")) {
    if (!record->is_instance()) continue;
    Renderer renderer(caller);
    renderer.health_entry(*record);
    size_t least = least_bytes_of(*record);
    visit_checks(*record, [&least](const ShownCheck& shown) { least += least_bytes_of(shown); });
    CHECK(least <= renderer.out.size());
    std::string indented;
    Indenter().append(indented, renderer.out);
    CHECK(Json::accept(indented));
    if (filter) filter->accepts(renderer.out);
  }
}

void run_lines(std::string_view input) {
  OfflineRegistry registry;
  for (int count = 0; count < 16 && !input.empty(); ++count) {
    std::string_view rest = take_until(input, '\n');
    const std::string first(take_until(rest, ' '));
    if (const auto duration = parse_duration(rest)) CHECK(duration->count() >= 0);
    if (!first.starts_with("/v1/")) {
      registry.set(first, std::string(rest));
    } else if (const auto plan = registry.put(kHost, first, rest); !plan) {
      CHECK(!plan.error().message.empty());
    }
    render_all(registry, rest);
  }
}

}  // namespace
}  // namespace kvorum::consul::registry

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::consul::registry::run_lines({reinterpret_cast<const char*>(data), size});
  return 0;
}
