#include "cli/import/report.h"

#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::import {

void Report::not_copied(std::string_view name, std::string_view reason) {
  // The error for an unknown command quotes its arguments, and this may go to a node's log.
  reason = reason.substr(0, reason.find(", with args beginning with"));
  constexpr size_t kShownNameBytesMax = 1024;
  const std::string finding =
      fmt::format("{}{}: {}", cli::printable(name.substr(0, kShownNameBytesMax)),
                  name.size() > kShownNameBytesMax ? "..." : "", cli::printable(reason));
  if (not_copied_++ == 0) first_not_copied_ = finding;
  cli::report("not copied: " + finding);
}

void Report::unused_module(const std::string& name) {
  constexpr size_t kModulesMax = 100;
  if (unused_modules_.size() == kModulesMax || !unused_modules_.insert(name).second) return;
  cli::report(fmt::format("warning: skipped the empty section of the module {}", name));
}

void Report::differs(std::string_view name, std::string_view how) {
  ++differences_;
  cli::report(fmt::format("differs: {}: {}", cli::printable(name), cli::printable(how)));
}

void Report::print_unmapped() const {
  for (const auto& [db, count] : unmapped_) {
    cli::report(
        fmt::format("left out by --map: {} keys{} of database {}", count.keys,
                    count.commands > 0 ? fmt::format(" and {} commands", count.commands) : "", db));
  }
}

std::string Report::summary() const {
  if (copied_ == 0 && replayed_ > 0) {
    return fmt::format("{} commands sent, {} not copied", replayed_, not_copied_);
  }
  if (copied_ > 0) {
    const std::string commands = replayed_ > 0 ? fmt::format(" and {} commands", replayed_) : "";
    return fmt::format("{} entries{} sent, {} not copied", copied_, commands, not_copied_);
  }
  return fmt::format("{} keys compared, {} differences, {} not copied", compared_, differences_,
                     not_copied_);
}

}  // namespace kvorum::import
