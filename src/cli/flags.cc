#include "cli/flags.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string_view>
#include <utility>

#include "base/parse_number.h"
#include "base/time_text.h"
#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

constexpr std::pair<std::string_view, int64_t> kMillisPerUnit[] = {
    {"h", 3'600'000}, {"m", 60'000}, {"s", 1000}, {"ms", 1}};
// Far from an overflow when it is added to a Deadline.
constexpr Millis kDurationMax = std::chrono::hours(10'000);

std::string duration_text(Millis duration) {
  for (const auto& [unit, millis] : kMillisPerUnit) {
    if (duration.count() >= millis && duration.count() % millis == 0) {
      return std::to_string(duration.count() / millis).append(unit);
    }
  }
  return "";
}

// Adds one row to the parser, depending on the type of its target.
struct OptionAdder {
  CLI::Option* operator()(bool* target) const { return app.add_flag(name, *target, help); }
  CLI::Option* operator()(std::string* target) const {
    return app.add_option(name, *target, help)->default_str(*target);
  }
  CLI::Option* operator()(std::vector<std::string>* target) const {
    return app.add_option(name, *target, help)->allow_extra_args(!name.starts_with('-'));
  }
  CLI::Option* operator()(uint64_t* target) const {
    const auto read = [target](const CLI::results_t& texts) {
      return parse_number(texts.front(), *target);
    };
    return app.add_option(name, CLI::callback_t(read), help)
        ->type_name("NUMBER")
        ->default_str(std::to_string(*target));
  }
  CLI::Option* operator()(Millis* target) const {
    const auto read = [target, flag = name](const CLI::results_t& texts) {
      const auto duration = parse_duration(texts.front());
      if (!duration || *duration > kDurationMax) {
        throw CLI::ValidationError(flag, "expected a duration such as 500ms or 10s");
      }
      *target = std::chrono::ceil<Millis>(*duration);
      return true;
    };
    return app.add_option(name, CLI::callback_t(read), help)
        ->type_name("DURATION")
        ->default_str(duration_text(*target));
  }

  CLI::App& app;
  const std::string& name;
  const std::string& help;
};

}  // namespace

Flags::Flags(std::string subcommand, std::string description)
    : subcommand_(std::move(subcommand)), description_(std::move(description)) {}

void Flags::add(std::string name, Target target, std::string help) {
  // A subcommand may redefine one of the flags that all clients have.
  std::erase_if(rows_, [&name](const Row& row) { return row.name == name; });
  rows_.push_back({std::move(name), target, std::move(help), false});
}

void Flags::require(std::string name, Target target, std::string help) {
  rows_.push_back({std::move(name), target, std::move(help), true});
}

std::optional<int> Flags::parse(const Arguments& arguments) const {
  CLI::App app(description_, "kvorum " + subcommand_);
  for (const Row& row : rows_) {
    std::visit(OptionAdder{app, row.name, row.help}, row.target)->required(row.required);
  }
  auto end = arguments.end();
  if (command_ != nullptr) {
    app.footer("Everything after -- is the command to run.");
    end = std::find(arguments.begin(), end, "--");
    if (end != arguments.end()) command_->assign(end + 1, arguments.end());
  }
  try {
    // CLI11 expects the last argument first.
    app.parse(Arguments(std::make_reverse_iterator(end), arguments.rend()));
  } catch (const CLI::Success& help) {
    return app.exit(help);
  } catch (const CLI::ParseError& error) {
    return refuse(error.what());
  }
  return std::nullopt;
}

int Flags::refuse(const std::string& mistake) const {
  report(mistake);
  report("'kvorum " + subcommand_ + " --help' lists the flags");
  return 2;
}

}  // namespace kvorum::cli
