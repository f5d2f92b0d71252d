// `kvorum check-dns`: lists the keys that DNS skips, with the reason for each.

#include <utility>

#include "cli/client_options.h"
#include "cli/maintenance/subcommands.h"
#include "cli/printing.h"
#include "config/options.h"
#include "frontend/dns/audit.h"

namespace kvorum::maintenance {

namespace {

constexpr const char* kDnsOptions[] = {"dns.record_prefix",  "dns.domain",
                                       "dns.zones",          "services.prefix",
                                       "services.instances", "dns.instance_details"};

Result<Config> dns_options_of(client::Remote& node) {
  Config config;
  for (const char* name : kDnsOptions) {
    const auto reply = node.call({"CONFIG", "GET", name});
    if (!reply && reply.error().kind == client::ErrorKind::kDenied) {
      cli::report("the user may not run CONFIG GET, so the default prefixes are assumed");
      break;
    }
    if (!reply) return tl::unexpected(reply.error());
    if (reply->elements.size() != 2) return fail("the server has no option {}", name);
    (void)config::find_path(name)->value.parse(config, reply->elements[1].text);
  }
  return config;
}

Result<bool> print_skipped_keys(client::Remote& node) {
  const auto made = dns_options_of(node).and_then(dns::make_audit);
  if (!made) return tl::unexpected(made.error());
  client::Audit& audit = **made;
  while (!audit.done()) {
    const auto reply = node.call(audit.request());
    if (!reply) return tl::unexpected(reply.error());
    if (Status taken = audit.take(*reply); !taken) return tl::unexpected(taken.error());
  }
  for (const auto& [item, reason] : audit.findings()) {
    const auto& [key, field] = item;
    const std::string name = field ? fmt::format("{}[{}]", key, *field) : key;
    const Status printed = cli::print_line(cli::printable(name) + " " + reason);
    if (!printed) return tl::unexpected(printed.error());
  }
  if (audit.is_cut_short()) cli::report("there may be more; correct these first");
  if (audit.findings().empty()) cli::report("DNS skips no key");
  return !audit.findings().empty();
}

}  // namespace

int run_check_dns(const cli::Arguments& arguments) {
  cli::Flags flags("check-dns", "Lists the services and records that DNS skips, and says why.");
  cli::ClientOptions options;
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  Result<client::Remote> node = options.make_client();
  if (!node) return flags.refuse(node.error().message);
  const Result<bool> found = print_skipped_keys(*node);
  if (!found) cli::report(found.error().message);
  return found && !*found ? 0 : 1;
}

}  // namespace kvorum::maintenance
