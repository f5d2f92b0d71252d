#include "replica/members/store_checks.h"

#include <utility>

#include "raft/configuration.h"

namespace kvorum::replica {
namespace {

constexpr NoteType<uint64_t> kScrubNote{"scrub"};
constexpr NoteType<uint64_t, std::string> kScrubbedNote{"scrubbed"};

// Notes may be lost, and members may restart.
constexpr std::chrono::milliseconds kAskForScrubEvery{500};
constexpr std::chrono::milliseconds kUnheardFor{1000};
constexpr std::chrono::milliseconds kScrubSilenceMax{10'000};
constexpr std::chrono::milliseconds kScrubStallMax{60'000};

}  // namespace

void StoreChecks::begin(AdminDone done) {
  if (!scrub_.available.load()) return done(true, {});
  Check& check = checks_[++last_check_];
  check = {std::move(done), ticks_.after(kUnheardFor)};
  for (const raft::Member& member : core_.configuration().members) check.unheard.insert(member.id);
  ask();
}

void StoreChecks::ask() {
  next_question_tick_ = ticks_.after(kAskForScrubEvery);
  for (const raft::Member& member : core_.configuration().members) {
    send(member.id, kScrubNote(last_check_));
  }
}

void StoreChecks::send(raft::NodeId to, Note note) {
  to == self_ ? heard(self_, note) : peers_.tell(to, std::move(note));
}

void StoreChecks::heard(raft::NodeId from, const Note& note) {
  if (!raft::is_member(core_.configuration(), from)) return;
  if (const auto scrubbed = kScrubbedNote.read(note))
    return answered(from, std::get<0>(*scrubbed), std::get<1>(*scrubbed));
  const auto question = kScrubNote.read(note);
  if (!question || !scrub_.available.load()) return;
  const auto [check] = *question;
  Asker& asker = askers_[from];
  if (asker.check != check) asker = {check, scrub_.request(), false, ticks_.after(kScrubStallMax)};
  answer(from, asker);
}

void StoreChecks::answer(raft::NodeId member, Asker& asker) {
  asker.answered = scrub_.answered.load() >= asker.request;
  const char* result = scrub_.inconclusive.load() ? "unknown" : "intact";
  if (!asker.answered) result = ticks_.now() < asker.stalls_at_tick ? "running" : "unknown";
  if (scrub_.damaged.load()) result = "damaged";
  send(member, kScrubbedNote(asker.check, result));
}

void StoreChecks::answered(raft::NodeId member, uint64_t newest, std::string_view result) {
  for (auto& [number, check] : checks_) {
    if (number > newest) return;
    check.unheard.erase(member);
    if (result == "running") {
      check.awaited[member] = ticks_.after(kScrubSilenceMax);
    } else if (result == "intact") {
      check.awaited.erase(member);
    } else if (result == "damaged") {
      end(check, false,
          fmt::format("ERR the store of node {} is damaged: see its log. It is "
                      "rebuilt if another voter is intact",
                      member));
    } else {
      end(check, false,
          fmt::format("TRYAGAIN node {} could not scrub its store: see its log", member));
    }
  }
}

void StoreChecks::end(Check& check, bool ok, std::string text) {
  if (check.done) std::exchange(check.done, nullptr)(ok, std::move(text));
}

void StoreChecks::tick() {
  const uint64_t pages_before = std::exchange(pages_read_, scrub_.pages_read.load());
  for (auto& [member, asker] : askers_) {
    if (pages_read_ != pages_before) asker.stalls_at_tick = ticks_.after(kScrubStallMax);
    if (!asker.answered && scrub_.answered.load() >= asker.request) answer(member, asker);
  }
  for (auto& [number, check] : checks_) {
    if (ticks_.now() >= check.unheard_until_tick) check.unheard.clear();
    if (check.awaited.empty() && check.unheard.empty()) end(check, true, {});
    for (const auto& [member, gone_tick] : check.awaited) {
      if (ticks_.now() < gone_tick) continue;
      end(check, false,
          fmt::format("TRYAGAIN node {} has not finished scrubbing its store: "
                      "INFO persistence there will show the result",
                      member));
    }
  }
  std::erase_if(checks_, [](const auto& each) { return !each.second.done; });
  if (!checks_.empty() && ticks_.now() >= next_question_tick_) ask();
}

}  // namespace kvorum::replica
