// `kvorum watch`: its command line, and the loop that drives a Watcher across fail-overs.

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/key_selection.h"
#include "cli/child.h"
#include "cli/init.h"
#include "cli/subcommands.h"
#include "cli/watch/watcher.h"

namespace kvorum::cli {

namespace {

constexpr Millis kWatchReconnectPause{200};
// How long --once tries to read the keys. Enough for an election.
constexpr Millis kOncePatience{10000};

void add_watch_flags(Flags& flags, WatchOptions& options) {
  flags.require("pattern", &options.pattern, "The keys to watch, such as 'conf/*' or '[a,b)'");
  flags.add("--json", &options.json, "Print one JSON object per line");
  flags.add(
      "--after", &options.after,
      "Print the changes after this id, not only new ones. With 'state', the keys come first");
  flags.add("--state", &options.state_file, "Save the position in this file, and resume from it");
  flags.add("--copy", &options.copy, "Print the whole value of one key whenever it changes");
  flags.add("--template", &options.template_file, "Render this Mustache template");
  flags.add("--to", &options.file.path, "The file to render");
  flags.add("--once", &options.once, "Render the file once, and exit with 1 if that fails");
  flags.add("--services-prefix", &options.services_prefix,
            "Key prefix under which a template finds the services");
  flags.add("--check", &options.file.check, "Shell command that must accept the new file");
  flags.add("--exec", &options.file.exec, "Shell command to run after the file has changed");
  flags.add("--command-timeout", &options.file.timeout, "Time limit for --check and for --exec");
  flags.add("--env", &options.env, "Run the program after -- with the values in its environment");
  flags.add("--env-prefix", &options.env_prefix,
            "With --env: prefix for the names of the variables");
  flags.add("--lenient", &options.lenient,
            "Treat unreadable keys and unusable template tags as missing");
  flags.add("--grace", &options.grace, "Time for the program to exit before it is killed");
  flags.add("--wait-min", &options.wait_min, "Render or restart after this long without a change");
  flags.add("--wait-max", &options.wait_max, "Render or restart at most this long after a change");
  flags.add_command(&options.command);
}

Status validate_watch(const WatchOptions& options) {
  const bool renders = !options.template_file.empty();
  const bool resumes = !options.after.empty() || !options.state_file.empty();
  if (int{renders} + int{resumes} + int{options.copy} + int{options.env} > 1) {
    return fail("choose only one of --template, --env, --copy, and --after or --state");
  }
  if (options.after == client::kFromState && !options.state_file.empty()) {
    return fail("--after state begins with all keys at every start, so it takes no --state");
  }
  if ((renders || options.env) && is_range(options.pattern)) {
    return fail("--template and --env take a pattern, not a range");
  }
  if (renders == options.file.path.empty()) return fail("--template and --to need each other");
  std::error_code missing;
  if (std::filesystem::equivalent(options.template_file, options.file.path, missing)) {
    return fail("--to would overwrite the template: choose another file");
  }
  if (!renders && !(options.file.check.empty() && options.file.exec.empty())) {
    return fail("--check and --exec need --template");
  }
  if (options.once && !renders) return fail("--once needs --template");
  if (options.env == options.command.empty()) {
    return fail("--env and a program after -- need each other");
  }
  if (!options.env && !options.env_prefix.empty()) return fail("--env-prefix needs --env");
  if (options.lenient && !renders && !options.env) {
    return fail("--lenient needs --template or --env");
  }
  if (options.json && (renders || options.env)) {
    return fail("--json cannot be combined with --template or --env");
  }
  return ok();
}

Result<std::unique_ptr<Watcher>> make_watcher(const WatchOptions& options,
                                              const std::string& position) {
  if (options.copy) return make_copy_printer(options);
  if (options.env) return make_program_watcher(options);
  if (!options.template_file.empty()) return make_file_watcher(options);
  return make_change_printer(options, position);
}

Status advance_watch(Feed& feed, Watcher& watcher) {
  if (!feed.subscribed()) {
    return watcher.begin(feed).and_then(
        [&] { return watcher.exit_status() ? ok() : feed.subscribe(); });
  }
  if (watcher.wants_to_read()) return feed.unsubscribe();
  const Result<std::optional<client::Event>> event = feed.next();
  if (!event) return tl::unexpected(event.error());
  return *event ? watcher.take(feed, **event) : ok();
}

int drive_watch(Feed& feed, Watcher& watcher, Deadline give_up_at) {
  Signals signals;
  while (!watcher.exit_status()) {
    const Status status = advance_watch(feed, watcher);
    if (!status && (!feed.recover(status.error()) || now() >= give_up_at)) return 1;
    if (watcher.exit_status()) break;
    const Deadline due = status ? feed.due() : now() + kWatchReconnectPause;
    wait_readable({feed.fd(), signals.fd(), watcher.fd()}, std::min(due, watcher.due()));
    if (const std::optional<int> number = signals.next()) {
      watcher.take_signal(*number);
    } else {
      watcher.maintain();
    }
  }
  return *watcher.exit_status();
}

}  // namespace

int run_watch(const Arguments& arguments) {
  Flags flags("watch", "Follows keys: prints their changes, renders a file, or runs a program.");
  WatchOptions options;
  ClientOptions client_options;
  add_watch_flags(flags, options);
  client_options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  if (const Status valid = validate_watch(options); !valid) {
    return flags.refuse(valid.error().message);
  }
  options.wait_max = std::max(options.wait_min, options.wait_max);
  fork_off_init();
  Result<client::Remote> client = client_options.make_client();
  if (!client) return flags.refuse(client.error().message);
  const Result<std::string> position = first_position(options);
  if (!position) return flags.refuse(position.error().message);
  const Result<std::unique_ptr<Watcher>> watcher = make_watcher(options, *position);
  if (!watcher) return flags.refuse(watcher.error().message);
  const std::string pattern = options.copy ? literal_pattern(options.pattern) : options.pattern;
  Feed feed(std::move(*client), client::Follower({pattern}, *position));
  return drive_watch(feed, **watcher, options.once ? now() + kOncePatience : kNever);
}

}  // namespace kvorum::cli
