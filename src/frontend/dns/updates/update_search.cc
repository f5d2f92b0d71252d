#include "frontend/dns/updates/update_search.h"

#include <algorithm>
#include <utility>

#include "base/event_id.h"
#include "client/event.h"
#include "frontend/dns/records.h"
#include "frontend/dns/updates/update_values.h"

namespace kvorum::dns {

namespace {

// Spells `rest` like the key `sample`, and otherwise in lower case.
std::vector<KeySearch> searches_along(std::string stem, std::string_view rest,
                                      std::string_view sample) {
  std::vector<KeySearch> searches;
  for (size_t at = 0; at < rest.size(); ++at) {
    char followed = rest[at];
    if (followed >= 'a' && followed <= 'z') {
      auto other = static_cast<char>(followed - 'a' + 'A');
      if (stem.size() < sample.size() && sample[stem.size()] == other) std::swap(followed, other);
      searches.push_back({stem + other, std::string(rest.substr(at + 1))});
    }
    stem += followed;
  }
  searches.push_back({stem + "/"});
  searches.push_back({stem + "./"});
  return searches;
}

}  // namespace

std::vector<KeySearch> KeySearch::of_name(const std::string& prefix, std::string_view owner) {
  std::string name = name_text(owner);
  name.pop_back();
  return searches_along(prefix, name, {});
}

client::Request KeySearch::request() const {
  const std::string pattern = client::prefix_pattern(stem);
  if (rest) return {"FETCHALL", pattern, "COUNT", "1", "NOVALUES"};
  return client::limited(client::fetch_all(pattern), UpdateValues::kBytesMax, kRecordValueBytesMax);
}

std::vector<KeySearch> KeySearch::branches(const client::Page& page) const {
  if (!rest || page.entries.empty()) return {};
  return searches_along(stem, *rest, page.entries.front().key);
}

client::Request KeySearch::condition(const client::Page& page) const {
  EventId newest;
  for (const client::Entry& entry : page.entries) {
    newest = std::max(newest, EventId::parse(entry.id).value_or(EventId{}));
  }
  return {"CHECKALL", client::prefix_pattern(stem), std::to_string(page.entries.size()),
          newest.to_string()};
}

}  // namespace kvorum::dns
