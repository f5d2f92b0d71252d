#include "cli/import/redis/libraries.h"

#include <strings.h>

#include "base/split.h"

namespace kvorum::import::redis {

namespace {

//   code = "#!" engine " name=" name LF …
std::string library_name_in(std::string_view code) {
  for (const std::string_view word : split(take_until(code, '\n'), " \t\r\"'")) {
    if (word.size() > 5 && strncasecmp(word.data(), "name=", 5) == 0) {
      return std::string(word.substr(5));
    }
  }
  return "";
}

}  // namespace

Result<Libraries> read_libraries(const ReadPipeline& read) {
  const auto replies = read({{"FUNCTION", "LIST", "WITHCODE"}});
  if (!replies) return tl::unexpected(replies.error());
  const resp::Value& list = replies->front();
  if (list.is_error() && client::classify(list.text).kind != client::ErrorKind::kUnknownCommand) {
    return fail("cannot list the functions: {}", list.text);
  }
  Libraries libraries;
  for (const resp::Value& library : list.elements) {
    const Replies& fields = library.elements;
    if (fields.size() > 2) libraries[fields[1].text] = fields.back().text;
  }
  return libraries;
}

bool change_libraries(const Request& command, Libraries& libraries) {
  const auto is = [&](const char* word) {
    return command.size() > 1 && strcasecmp(command[1].c_str(), word) == 0;
  };
  if (is("FLUSH")) {
    libraries.clear();
  } else if (is("DELETE")) {
    libraries.erase(command.back());
  } else if (const std::string name = library_name_in(command.back());
             is("LOAD") && !name.empty()) {
    libraries[name] = command.back();
  } else {
    return false;
  }
  return true;
}

Status add_libraries(const Libraries& libraries, Target& target, Report& report) {
  if (libraries.empty()) return ok();
  // Without REPLACE, so a library that exists stays. Another import may load the same one.
  std::map<std::string, std::string> errors;
  for (const auto& [name, code] : libraries) {
    const auto refusals =
        target.write({{"FUNCTION", "LOAD", code}}, std::string(target.position()));
    if (!refusals) return tl::unexpected(refusals.error());
    if (!refusals->empty()) errors[name] = refusals->front().error;
  }
  auto loaded = read_libraries(target.reader());
  if (!loaded) return tl::unexpected(loaded.error());
  for (const auto& [name, code] : libraries) {
    const auto found = loaded->find(name);
    if (found == loaded->end()) {
      report.not_copied("library " + name, errors[name]);
    } else if (found->second != code) {
      report.not_copied("library " + name, "kvorum has another library of this name");
    }
  }
  return ok();
}

}  // namespace kvorum::import::redis
