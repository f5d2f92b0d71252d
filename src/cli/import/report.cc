#include "cli/import/report.h"

#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::import {

void Report::not_copied(std::string_view name, std::string_view reason) {
  ++not_copied_;
  cli::report(fmt::format("not copied: {}: {}", cli::printable(name), cli::printable(reason)));
}

void Report::differs(std::string_view name, std::string_view how) {
  ++differences_;
  cli::report(fmt::format("differs: {}: {}", cli::printable(name), cli::printable(how)));
}

std::string Report::summary() const {
  return fmt::format("{} keys compared, {} differences, {} not copied", compared_, differences_,
                     not_copied_);
}

}  // namespace kvorum::import
