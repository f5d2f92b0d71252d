#include "client/fetch.h"

#include <algorithm>

namespace kvorum::client {

Request fetch_all(const std::string& pattern, std::optional<size_t> count,
                  const std::optional<std::string>& after_key) {
  Request request{"FETCHALL", pattern};
  if (after_key) request.insert(request.end(), {"AFTER", *after_key});
  if (count) request.insert(request.end(), {"COUNT", std::to_string(*count)});
  return request;
}

Request limited(Request fetch_all, size_t page_bytes_max, size_t value_bytes_max) {
  fetch_all.insert(fetch_all.end(), {"MAXBYTES", std::to_string(page_bytes_max), "MAXVALUE",
                                     std::to_string(value_bytes_max)});
  return fetch_all;
}

// reply = [id, [entry...]];  entry = [key, type, id, ttl, value, created?]
// field = [name, value, ttl]
Result<Page> Page::parse(const resp::Value& reply) {
  const auto malformed = [] { return fail("the node sent a malformed list of keys"); };
  const auto is_field = [](const resp::Value& element) { return element.elements.size() >= 3; };
  if (reply.elements.size() != 2) return malformed();
  Page page{reply.elements[0].text, {}};
  page.entries.reserve(reply.elements[1].elements.size());
  for (const resp::Value& entry : reply.elements[1].elements) {
    const std::vector<resp::Value>& parts = entry.elements;
    if (parts.size() < 5) return malformed();
    if (parts[1].text == "hash" && !std::ranges::all_of(parts[4].elements, is_field)) {
      return malformed();
    }
    page.entries.push_back(
        {parts[0].text, parts[1].text, parts[2].text, parts[3].integer, parts[4]});
    if (parts.size() > 5) page.entries.back().created = parts[5].text;
  }
  return page;
}

}  // namespace kvorum::client
