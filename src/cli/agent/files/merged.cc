#include "cli/agent/files/merged.h"

#include "base/check.h"
#include "base/letter_case.h"
#include "base/split.h"
#include "cli/agent/files/settings.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

Status Merged::add(std::string_view source, const Json& settings,
                   std::vector<std::string>& warnings) {
  return add_section(source, "", settings, warnings).map_error([&](const Error& error) {
    return Error{fmt::format("{}: {}", source, error.message)};
  });
}

Status Merged::add_section(std::string_view source, const std::string& prefix, const Json& section,
                           std::vector<std::string>& warnings) {
  for (const auto& [key, value] : section.get_ref<const Json::object_t&>()) {
    const std::string name = prefix + lower_case(key);
    if (value.is_null() || is_among(name, "service services check checks")) continue;
    const bool is_field = name.starts_with("service.") || name.starts_with("check.");
    const Setting* row = is_field ? nullptr : find_setting(name);
    if (is_section(name)) {
      const auto blocks = blocks_in(name, value);
      if (!blocks) return tl::unexpected(blocks.error());
      for (const Json* block : *blocks) {
        if (Status added = add_section(source, name + '.', *block, warnings); !added) return added;
      }
    } else if (row != nullptr && row->is_read()) {
      Result<Json> added = shaped(name, value, row->shape);
      if (!added) return tl::unexpected(added.error());
      Given& known = settings_[name];
      if (known.value.is_null() || added->is_primitive()) {
        known.value = std::move(*added);
      } else if (added->empty()) {
        continue;
      } else if (added->is_array()) {
        for (Json& element : *added) known.value.push_back(std::move(element));
      } else {
        known.value.update(*added);
      }
      known.origin = fmt::format("{}: {}", source, name);
    } else if (row == nullptr && may_protect(name)) {
      return fail(
          "{} is no setting of Consul, and may be meant to restrict access; correct or remove it",
          name);
    } else if (value != true || row == nullptr || row->treatment != Treatment::kFulfilled) {
      warnings.push_back(warning_about(source, name, row));
    }
  }
  return ok();
}

const Merged::Given& Merged::find(std::string_view name) const {
  const Setting* row = find_setting(name);
  CHECK(row != nullptr && row->is_read() && row->name() == name, "no row reads {}", name);
  for (const std::string_view spelling : split(row->names, ' ')) {
    if (const auto found = settings_.find(spelling); found != settings_.end()) return found->second;
  }
  return missing_;
}

}  // namespace kvorum::cli::agent
