// Applies events to a catalog, then answers a query over UDP and TCP. Every reply must be well
// formed, and removing the keys must leave nothing behind. Consul's domain is on.
//
//   input := { key " " watch message ";" } "|" query
#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/split.h"
#include "frontend/dns/responder.h"

namespace kvorum::dns {
namespace {

Settings fuzzed_settings() {
  Config config;
  config.dns.secondaries = {"127.0.0.1"};
  config.dns.rate_limit = 0;
  config.consul.port = 8500;
  return Settings::from(config).value();
}

Change change_of(const std::string& key, std::string_view message) {
  return client::change_of_event(
      client::Event::parse(std::string(client::kChangeChannel) + key, message));
}

void check_reply(std::string_view query, std::string_view reply) {
  constexpr size_t kHeaderBytes = 12;
  static Query parsed;
  CHECK(reply.substr(0, 2) == query.substr(0, 2));
  CHECK(reply.size() == kHeaderBytes || parsed.parse(reply));
}

void ask(Responder& responder, const View& view, Request request) {
  std::string out;
  while (!responder.respond(request, view, request.arrived, out)) {
    CHECK(!view.catalog->lifetimes().take_checks().empty(), "nothing would resume this query");
    ++request.deferrals;
  }
  if (!request.tcp && !out.empty()) return check_reply(request.bytes, out);
  for (std::string_view rest = out; !rest.empty();) {
    const size_t size = size_t{256} * static_cast<uint8_t>(rest[0]) + static_cast<uint8_t>(rest[1]);
    check_reply(request.bytes, rest.substr(2, size));
    rest = rest.substr(2 + size);
  }
}

// What an update or an import writes must be read as the same record.
void check_lines(const Settings& settings, const Change& change) {
  static RecordParser parser(settings);
  static RecordLines lines;
  for (Record& record : parser.parse(change).records) {
    const Result<std::string> line = lines.line_of(record.type, record.ttl, record.data);
    if (!line) continue;
    record.rank = Rank::kOwn;
    const std::string key = record_key(settings.options.record_prefix, record.owner, record.type);
    CHECK(parser.parse(key, *line).records == std::vector{record});
  }
}

void run(std::string_view input) {
  static const Settings settings = fuzzed_settings();
  static Responder responder(settings);
  static ConsulDomain domain;
  client::Registry registry(settings.layout);
  const bool feeds = input.size() % 2 == 0;
  Catalog catalog(settings, registry, feeds);
  const auto apply = [&](const Change& change) {
    catalog.prepare(change);
    if (!feeds) registry.apply(change);
    catalog.apply(change);
  };
  const size_t bytes_before = catalog.bytes();
  std::vector<std::string> keys;
  for (std::string_view events = take_until(input, '|'); !events.empty();) {
    std::string_view event = take_until(events, ';');
    keys.emplace_back(take_until(event, ' '));
    const Change change = change_of(keys.back(), event);
    apply(change);
    check_lines(settings, change);
  }
  for (const bool tcp : {false, true}) {
    ask(responder, {&catalog, &registry},
        {input, settings.secondaries[0], tcp, std::chrono::seconds(1)});
    const std::string reply =
        domain.answer(input, {tcp}, registry, {}, [](const client::Record&) { return true; });
    if (!reply.empty()) check_reply(input, reply);
  }
  for (const std::string& key : keys) apply(change_of(key, "del 100-0"));
  CHECK(catalog.bytes() == bytes_before);
}

}  // namespace
}  // namespace kvorum::dns

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::dns::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
