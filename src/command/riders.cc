#include "command/riders.h"

#include "base/splitmix64.h"
#include "command/executable.h"
#include "command/lookahead.h"

namespace kvorum::command {

void Riders::add(Rider rider) {
  rider.first = rider.end = commands_.size();
  riders_.push_back(std::move(rider));
}

void Riders::add_command(const CommandSpec& spec, Args args) {
  commands_.push_back({&spec, words_.size()});
  ++riders_.back().end;
  ByteWriter writer(words_);
  writer.varint(args.size());
  for (const std::string_view arg : args) writer.string(arg);
}

const CommandSpec& Riders::command(size_t number, std::vector<std::string_view>& args) const {
  ByteReader reader(std::string_view(words_).substr(commands_[number].begin));
  args.resize(reader.varint());
  for (std::string_view& arg : args) arg = reader.string();
  return *commands_[number].spec;
}

void RiderReplies::cut(size_t count) {
  replies.resize(count);
  bytes.resize(count == 0 ? 0 : replies.back().end);
  element_ends.resize(count == 0 ? 0 : replies.back().elements);
  std::erase_if(scripts, [count](const auto& script) { return script.first >= count; });
}

void RiderRunner::run(const Riders& riders, size_t item, const Keyspace& applier, uint64_t revision,
                      bool script_arguments, CommandTimes& times, RiderReplies& out) {
  out.replies.reserve(riders.size());
  for (size_t next = out.replies.size(); next < riders.size() && riders[next].before_item <= item;
       ++next) {
    Keyspace keys(applier, revision, splitmix64(random_) + applier.now());
    if (next % Lookahead::kItems == 0) expect_keys_of(riders, next, keys, args_);
    keys.set_work_limits(riders.work_limits);
    keys.set_uses(applier.uses(), riders[next].touches);
    trace_.begin(script_arguments, !out.scripts.empty());
    keys.script().trace = &trace_;
    keys.script().user = riders[next].user.get();
    run_commands(riders, riders[next], keys, out);
    if (trace_.steps > 0) out.scripts.emplace_back(next, trace_);
    out.replies.push_back({out.bytes.size(), out.element_ends.size(), revision, keys.hits(),
                           keys.misses(), times.lap()});
  }
}

// A read has no limit of steps here: later writes of its connection are already committed, so this
// is the only moment at which it can be answered.
void RiderRunner::run_commands(const Riders& riders, const Rider& rider, Keyspace& keys,
                               RiderReplies& out) {
  constexpr size_t kAlwaysRoomBytes = 1024;
  const size_t bytes_max =
      std::max(riders.reply_bytes_max, out.bytes.size() + rider.expected_bytes + kAlwaysRoomBytes);
  resp::ReplyWriter reply(out.bytes, rider.protocol, bytes_max);
  if (rider.transaction) reply.array(rider.end - rider.first);
  for (size_t number = rider.first; number < rider.end && !reply.incomplete(); ++number) {
    const CommandSpec& spec = riders.command(number, args_);
    run_read(std::get<Read>(spec.handler), keys, args_, reply);
    if (rider.transaction) out.element_ends.push_back(out.bytes.size());
  }
  if (!reply.incomplete()) return;
  out.cut(out.replies.size());
  resp::ReplyWriter(out.bytes, rider.protocol).error(kRiderTooLong);
}

}  // namespace kvorum::command
