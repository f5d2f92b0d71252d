// The command line of `kvorum register`.

#include "cli/init.h"
#include "cli/register/detail_flags.h"
#include "cli/register/registrar.h"
#include "cli/register/registration.h"
#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

void add_register_flags(Flags& flags, RegisterOptions& options) {
  flags.add("name", &options.name, "<service>[/<instance>]; optional with --lock");
  flags.add("value", &options.value, "The instance's <host>:<port>, URL, or JSON with both");
  flags.add("--verbatim", &options.verbatim, "Take the name as it is, and do not warn about DNS");
  flags.add("--overwrite", &options.overwrite,
            "Write the value again whenever the key holds another, instead of waiting");
  flags.add("--prefix", &options.prefix, "Prefix that is added to the name to form the key");
  flags.add("--ttl", &options.ttl, "How long the registration and the lock last without a renewal");
  flags.add("--check", &options.check.line,
            "Shell command that succeeds if the service is healthy");
  flags.add("--check-interval", &options.check.interval, "Pause between checks");
  flags.add("--check-timeout", &options.check.timeout,
            "Time after which a check is killed and counts as failed");
  flags.add("--lock", &options.lock, "Run and register only while holding the lock with this key");
  flags.add("--drain", &options.drain, "Pause between deregistering and stopping the command");
  flags.add("--grace", &options.grace, "How long the command may take to stop before it is killed");
  flags.add_command(&options.command);
  options.client.add_to(flags);
}

// Under another prefix, only the user knows what reads the keys.
Status choose_key(RegisterOptions& options) {
  if (options.name.empty()) return ok();
  options.key = options.prefix + options.name;
  const bool is_registry = options.prefix == "services/" || options.prefix == "/services/";
  if (!options.verbatim) {
    RegistrationKey chosen = registration_key(options.prefix, options.name, options.value);
    if (!chosen.warning.empty()) {
      report(chosen.warning + ". Add --verbatim if only watches are to find it");
    }
    const std::string problem = client::InstanceDetails::of(options.value).problem;
    if (!problem.empty()) report("the value " + problem);
    if (is_registry) options.key = std::move(chosen.key);
    options.is_for_dns = is_registry && chosen.warning.empty();
  }
  if (options.lock == options.key) return fail("the lock and the registration need different keys");
  return ok();
}

Status check_register_options(const RegisterOptions& options) {
  const bool named = !options.name.empty();
  if (named == options.value.empty() || (!named && options.lock.empty())) {
    return fail("give a name and a value, or --lock, or both");
  }
  if (!named && !options.check.line.empty()) {
    return fail("--check controls a registration; give a name and a value");
  }
  if (options.ttl < std::chrono::seconds(1)) return fail("--ttl must be at least 1s");
  if (options.check.interval == Millis(0) || options.check.timeout == Millis(0)) {
    return fail("--check-interval and --check-timeout must be greater than zero");
  }
  return ok();
}

}  // namespace

int run_register(const Arguments& arguments) {
  RegisterOptions options;
  Flags flags("register", "Keeps a service registered while it is running and healthy.");
  add_register_flags(flags, options);
  DetailFlags details;
  details.add_to(flags);
  if (const auto status = flags.parse(arguments)) return *status;
  const Result<std::string> value = details.apply_to(options.value);
  if (!value) return flags.refuse(value.error().message);
  options.value = *value;
  const Status valid =
      check_register_options(options).and_then([&] { return choose_key(options); });
  if (!valid) return flags.refuse(valid.error().message);
  fork_off_init();
  Registrar registrar(std::move(options));
  if (const Status ready = registrar.prepare(); !ready) return flags.refuse(ready.error().message);
  return registrar.run();
}

}  // namespace kvorum::cli
