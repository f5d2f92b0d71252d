#include "frontend/http/registry_scan.h"

#include <algorithm>
#include <utility>

#include "client/event.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr size_t kScannedKeysPerPage = 1000;
// Enough for the name of a state, and for the time of a failure.
constexpr size_t kStateWordBytesMax = 15;
constexpr size_t kStateOverheadBytes = 128;
constexpr size_t kNodeOverheadBytes = 1024;
// A short check in JSON becomes a much larger structure.
constexpr size_t kNodeBytesPerValueByte = 16;

}  // namespace

RegistryScan::RegistryScan(Client& client, std::optional<std::string> only_service)
    : client_(client),
      only_service_(std::move(only_service)),
      reader_(client.backend().registry_layout()) {
  using enum Pass::Kind;
  const std::string service = only_service_.value_or("");
  const std::vector<std::string>& prefixes = reader_.model().prefixes();
  for (const std::string& prefix : prefixes) {
    passes_.push_back({kStates, fmt::format("{}{}{}", prefix, kHealthFolder, service)});
  }
  if (only_service_) passes_.push_back({kStates, reader_.node_states_prefix()});
  passes_.push_back({kNodes, reader_.nodes_prefix()});
  for (const std::string& prefix : prefixes) {
    passes_.push_back({kInstances, prefix + service, prefix});
  }
}

void RegistryScan::read() {
  if (passes_.empty() || has_failed()) return answer();
  const Command request = client::limited(
      client::fetch_all(client::prefix_pattern(passes_.front().start), kScannedKeysPerPage, after_),
      client::kPageBytesMax, client::kNodeBytesMax);
  call_all(client_, {request}, [scan = shared_from_this()](const Replies& replies) {
    const client::Page page = page_of(replies[0]);
    if (page.entries.empty()) return scan->end_pass();
    scan->take(page);
    scan->client_.note_collected(scan->kept_bytes_ + scan->bytes());
    scan->read();
  });
}

void RegistryScan::take(const client::Page& page) {
  const Pass& pass = passes_.front();
  for (const client::Entry& key : page.entries) {
    const std::string& text = key.value.text;
    if (pass.kind == Pass::Kind::kInstances) {
      add_key(std::string_view(key.key).substr(pass.registry.size()), key);
    } else if (key.type == "string" && pass.kind == Pass::Kind::kNodes) {
      reader_.keep(key.key, text);
      kept_bytes_ += kNodeOverheadBytes + kNodeBytesPerValueByte * text.size();
    } else if (key.type == "string") {
      reader_.keep(key.key, text.substr(0, std::min(text.find(' '), kStateWordBytesMax)));
      kept_bytes_ += key.key.size() + kStateOverheadBytes;
    }
  }
  after_ = page.entries.back().key;
  if (pass.kind != Pass::Kind::kInstances) return;
  // The states and the nodes lie among the instances, and need not be read twice.
  for (const std::string_view name : {kHealthFolder, kNodesFolder}) {
    const std::string folder = pass.registry + std::string(name);
    if (after_->starts_with(folder)) after_ = std::max(*after_, folder + '\xff');
  }
}

// FETCHALL passes over what the user may not read, so only FETCH can tell why a state is missing.
void RegistryScan::end_pass() {
  const bool has_read_nodes = passes_.front().kind == Pass::Kind::kNodes;
  passes_.pop_front();
  after_.reset();
  Command fetch = has_read_nodes ? reader_.silent_node_keys() : Command();
  if (fetch.empty()) return read();
  fetch.insert(fetch.begin(), "FETCH");
  client_.call({fetch}, [scan = shared_from_this()](const resp::Value& reply) {
    if (reply.is_error() && client::classify(reply.text).denies_key()) {
      scan->reader_.forget_silent_nodes();
    }
    scan->read();
  });
}

void RegistryScan::add_key(std::string_view path, const client::Entry& key) {
  const std::string service(path.substr(0, path.find('/')));
  if (service != only_service_.value_or(service)) return;
  if (key.type == "string") return add_value({key.key, std::nullopt}, key.value.text, false);
  const bool is_hash = key.type == "hash";
  const bool is_set = key.type == "set";
  const bool has_instances = (is_hash || is_set) && path.size() <= service.size() + 1;
  if (!has_instances) return;
  if (key.value.is_null() && !client::is_index(path)) return leave_out(service);
  for (const resp::Value& element : key.value.elements) {
    if (is_set) {
      add_value({key.key, element.text}, element.text, true);
    } else {
      add_value({key.key, client::Field(element).name}, client::Field(element).value, false);
    }
  }
}

void RegistryScan::add_value(const client::Item& item, const std::string& value, bool is_member) {
  std::optional<JudgedInstance> instance = reader_.judge(item, value, is_member);
  if (!instance) return;
  // Over HTTP, a member of a set is its own name.
  if (is_member) instance->name = value;
  add(std::move(*instance));
}

void RegistryScan::keep_whole_states(const client::Page& page) {
  for (const client::Entry& key : page.entries) {
    if (key.type == "string") reader_.keep(key.key, key.value.text);
  }
}

}  // namespace kvorum::http
