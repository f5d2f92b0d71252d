#include "server/client/introspection/monitors.h"

#include <algorithm>

#include "command/parse.h"
#include "command/qualified_command.h"
#include "net/connection.h"
#include "server/client/loops.h"
#include "server/command_limits.h"
#include "server/session/authentication.h"
#include "server/watch/event_text.h"

namespace kvorum::server {

void Monitors::set(Session& session, bool on) {
  if (session.monitor == on) return;
  session.monitor = on;
  if (on) {
    viewers_.push_back(&session);
  } else {
    std::erase(viewers_, &session);
  }
  loop_.node.monitors.fetch_add(on ? 1 : uint32_t(-1));
}

void Monitors::show(const Session& session, uint32_t database, const command::CommandSpec& spec,
                    command::Args args) {
  // Redis shows no administrative commands either: they may hold what not everyone should see.
  if ((spec.flags & (command::kFlagSkipMonitor | command::kFlagAdmin)) != 0 && !runs_script(spec))
    return;
  std::string from = session.info.address;
  // Redis shows "unix:<path>" here, and "<path>:0" in CLIENT LIST.
  if (from.ends_with(":0")) from = "unix:" + from.substr(0, from.size() - 2);
  show(database, from, spec, args);
}

uint32_t Monitors::show_queued(const Session& session, uint32_t database,
                               const std::vector<QueuedCommand>& commands) {
  for (const QueuedCommand& queued : commands) {
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    if (queued.spec->role == command::Role::kSelect) {
      const int64_t number = command::parse_integer(args[1]).value_or(-1);
      if (is_selectable(loop_.config(), number)) database = static_cast<uint32_t>(number);
    }
    show(session, database, *queued.spec, args);
  }
  return database;
}

void Monitors::show(uint32_t database, std::string_view from, const command::CommandSpec& spec,
                    command::Args args) {
  auto line = std::make_shared<Line>();
  line->text =
      monitor_line(loop_.node.clock.wall_us(), database, from, replica::redacted(spec, args));
  if (!runs_script(spec)) {
    const bool qualified = command::has_qualified_keys(spec);
    for (std::string_view key : command::keys_of(spec, args)) {
      line->keys.push_back(qualified ? std::string(key) : command::qualify(database, key));
    }
  }
  spread(line);
}

void Monitors::show_omitted(uint32_t database, uint64_t commands) {
  const std::string text = fmt::format("... ({} more commands)", commands);
  const std::string_view words[] = {text};
  spread(std::make_shared<Line>(
      Line{monitor_line(loop_.node.clock.wall_us(), database, "lua", words), {}}));
}

void Monitors::spread(const std::shared_ptr<const Line>& line) {
  if (loop_.loops.size() == 1) return send(*line);
  loop_.loops.post_to_each<Monitors>([line](Monitors& each) { each.send(*line); });
}

void Monitors::send(const Line& line) {
  for (Session* viewer : viewers_) {
    const auto is_visible = [viewer](std::string_view key) { return may_see(*viewer, key); };
    const bool visible = line.keys.empty() ? viewer->account->readable.all()
                                           : std::ranges::all_of(line.keys, is_visible);
    if (viewer->closing || !visible) continue;
    viewer->connection->out().append(line.text);
    output_.check_message(*viewer);
  }
}

}  // namespace kvorum::server
