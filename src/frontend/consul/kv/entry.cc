#include "frontend/consul/kv/entry.h"

#include "base/parse_number.h"
#include "client/change.h"
#include "frontend/consul/json.h"
#include "frontend/consul/request.h"
#include "net/base64.h"

namespace kvorum::consul {

std::optional<KvEntry> KvEntry::of(const client::Entry& stored, std::string_view folder) {
  if (stored.type != "string" && stored.type != "hash") return std::nullopt;
  KvEntry entry;
  entry.name = std::string_view(stored.key).substr(folder.size());
  entry.value = stored.value.text;
  entry.created = client::revision_of(stored.created);
  entry.modified = client::revision_of(stored.id);
  for (const resp::Value& element : stored.value.elements) {
    const client::Field field(element);
    const auto number = [&field] { return parse_number<uint64_t>(field.value).value_or(0); };
    if (field.name == "value") entry.value = field.value;
    if (field.name == "session") entry.session = field.value;
    if (field.name == "flags") entry.flags = number();
    if (field.name == "lock_index") entry.lock_index = number();
  }
  return entry;
}

void KvEntry::append_json(net::ReplyBody& body) const {
  std::string& out = body.text();
  out += fmt::format(R"({{"LockIndex":{},"Key":)", lock_index);
  append_quoted(out, name);
  out += fmt::format(R"(,"Flags":{},"Value":)", flags);
  if (value.empty()) {
    out += "null";
  } else {
    // A Redis client may have written a value of any size. Base64 works in groups of three bytes.
    constexpr size_t kStepBytes = size_t{3} * 4096;
    out += '"';
    for (size_t at = 0; at < value.size() && body.fits(); at += kStepBytes) {
      out += net::encode_base64(value.substr(at, kStepBytes));
    }
    out += '"';
  }
  if (!session.empty()) append_quoted(out.append(R"(,"Session":)"), session);
  const auto shown = [](uint64_t revision) { return revision == 0 ? 0 : index_of(revision); };
  out += fmt::format(R"(,"CreateIndex":{},"ModifyIndex":{}}})", shown(created), shown(modified));
}

}  // namespace kvorum::consul
