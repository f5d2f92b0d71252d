#include "cli/agent/saved_state.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iterator>
#include <utility>

#include "base/file_text.h"
#include "base/replace_file.h"
#include "cli/agent/local_keys.h"
#include "frontend/consul/json.h"
#include "frontend/http/request_text.h"
#include "net/base64.h"

namespace kvorum::cli::agent {

namespace {

using consul::Fields;
using consul::Json;

constexpr uint64_t kStateFormat = 1;
constexpr uint64_t kDeadlineMax = uint64_t{1} << 42;
// The changes may take as much as the whole state, or this.
constexpr size_t kChangesBytesMin = 64 << 10;

// Passwords need not be UTF-8.
std::string text_of(const consul::Token& token) {
  return token.given ? "Basic " + net::encode_base64(token.user + ":" + token.password) : "";
}

consul::Token saved_token_in(const Fields& entry) {
  const auto login = http::parse_basic(entry.text("Authorization"));
  return login ? consul::Token{login->user, login->password, true} : consul::Token();
}

SavedState::Key saved_key_in(const Fields& entry) {
  return {entry.text("Value"), entry.number("Deadline", kDeadlineMax).value_or(0)};
}

Result<SavedState> parse_whole(std::string_view text) {
  const Result<Json> json = consul::parse_json(text);
  if (!json) return fail("it is not JSON");
  std::string error;
  const Fields fields(*json, error);
  if (fields.number("format") != kStateFormat) return fail("it has an unknown format");
  SavedState state;
  state.node_id = fields.text("NodeId");
  state.node_name = fields.text("NodeName");
  state.is_name_given = fields.flag("IsNameGiven");
  state.members = fields.texts("Members");
  state.given_members = fields.text("GivenMembers");
  state.address = fields.text("Address");
  state.datacenter = fields.text("Datacenter");
  if (fields.find("IsClusterOpen") != nullptr) state.is_cluster_open = fields.flag("IsClusterOpen");
  for (const std::string& key : fields.texts("Unconfirmed")) state.unconfirmed.insert(key);
  for (const std::string& id : fields.texts("FileServices")) state.file_services.insert(id);
  for (const std::string& id : fields.texts("FileChecks")) state.file_checks.insert(id);
  const auto for_each_in = [&](const char* name, const auto& visit) {
    const Json* object = fields.find(name);
    if (object == nullptr) return;
    for (const auto& [key, value] : object->items()) {
      if (!key.starts_with(LocalKeys::kPrefix)) return fields.reject(name, "an object of keys");
      visit(key, Fields(value, error));
    }
  };
  for_each_in("Keys", [&](const std::string& key, const Fields& entry) {
    state.keys[key] = saved_key_in(entry);
  });
  for_each_in("Tokens", [&](const std::string& key, const Fields& entry) {
    state.tokens[key] = saved_token_in(entry);
  });
  if (!error.empty()) return fail("a member has the wrong type");
  return state;
}

Result<SavedState> parse_state(std::string_view text) {
  Result<SavedState> state = parse_whole(take_line(text));
  while (state && !text.empty()) {
    const Result<Json> changes = consul::parse_json(take_line(text));
    // A crash may tear the last line, which no caller was told of.
    if (!changes && text.empty()) break;
    if (!changes || !changes->is_object()) return fail("a line of changes is damaged");
    std::string error;
    for (const auto& [key, value] : changes->items()) {
      if (!key.starts_with(LocalKeys::kPrefix)) return fail("a line of changes is damaged");
      const Fields entry(value, error);
      state->keys.erase(key);
      state->tokens.erase(key);
      state->unconfirmed.erase(key);
      if (entry.find("Value") != nullptr) state->keys[key] = saved_key_in(entry);
      if (entry.find("Authorization") != nullptr) state->tokens[key] = saved_token_in(entry);
      if (entry.flag("Unconfirmed")) state->unconfirmed.insert(key);
    }
    if (!error.empty()) return fail("a member has the wrong type");
  }
  return state;
}

// In a folder of Consul's agent, the node keeps its id.
SavedState first_state(const std::filesystem::path& folder) {
  constexpr size_t kUuidBytes = 36;
  SavedState state;
  std::ifstream(folder / "node-id") >> std::setw(kUuidBytes + 1) >> state.node_id;
  const bool is_uuid = state.node_id.size() == kUuidBytes && client::is_plain_name(state.node_id);
  return is_uuid ? state : SavedState();
}

}  // namespace

Result<StateFolder> StateFolder::open(const std::string& folder) {
  std::error_code error;
  if (std::filesystem::create_directories(folder, error)) {
    std::filesystem::permissions(folder, std::filesystem::perms::owner_all, error);
  }
  net::Fd lock(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.valid()) {
    return fail("cannot use the folder {}: {}; choose another with --data-dir", folder,
                error ? error.message() : net::errno_text(errno));
  }
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return fail("another agent uses the folder {}; stop it, or choose another with --data-dir",
                folder);
  }
  return StateFolder(folder + "/kvorum-agent.json", std::move(lock));
}

Result<SavedState> StateFolder::load() const {
  std::ifstream file(file_, std::ios::binary);
  if (!file && errno == ENOENT) return first_state(std::filesystem::path(file_).parent_path());
  if (!file || std::filesystem::is_directory(file_)) {
    return fail("cannot read {}: {}", file_, net::errno_text(file ? EISDIR : errno));
  }
  Result<SavedState> state = parse_state(std::string(std::istreambuf_iterator(file), {}));
  if (state) return state;
  return fail("cannot load {}: {}. If you remove it, this machine's programs must register again",
              file_, state.error().message);
}

Status StateFolder::save(const SavedState& state) {
  Json json{{"format", kStateFormat},           {"node_id", state.node_id},
            {"node_name", state.node_name},     {"is_name_given", state.is_name_given},
            {"members", state.members},         {"given_members", state.given_members},
            {"address", state.address},         {"datacenter", state.datacenter},
            {"unconfirmed", state.unconfirmed}, {"file_services", state.file_services},
            {"file_checks", state.file_checks}};
  if (state.is_cluster_open) json["is_cluster_open"] = *state.is_cluster_open;
  // A tree of all keys would take several times their memory.
  std::string text = consul::text_of(json);
  text.back() = ',';
  const auto begin_member = [&text](std::string_view key) {
    if (!text.ends_with('{')) text += ',';
    consul::append_quoted(text, key);
  };
  text += R"("keys":{)";
  for (const auto& [key, entry] : state.keys) {
    begin_member(key);
    consul::append_quoted(text.append(R"(:{"value":)"), entry.value);
    text += fmt::format(R"(,"deadline":{}}})", entry.deadline);
  }
  text += R"(},"tokens":{)";
  for (const auto& [key, token] : state.tokens) {
    begin_member(key);
    text += fmt::format(R"(:{{"authorization":"{}"}})", text_of(token));
  }
  Status saved = replace_file(file_, text += "}}\n");
  room_bytes_ = saved ? std::max(text.size(), kChangesBytesMin) : 0;
  return saved;
}

Status StateFolder::append(const SavedState& state, const std::set<std::string>& keys) {
  Json changes = Json::object();
  for (const std::string& key : keys) {
    Json& entry = changes[key] = Json::object();
    if (const auto saved = state.keys.find(key); saved != state.keys.end()) {
      entry = {{"value", saved->second.value}, {"deadline", saved->second.deadline}};
    }
    if (const auto token = state.tokens.find(key); token != state.tokens.end()) {
      entry["authorization"] = text_of(token->second);
    }
    if (state.unconfirmed.contains(key)) entry["unconfirmed"] = true;
  }
  const std::string line = consul::text_of(changes) + '\n';
  const size_t room_bytes = std::exchange(room_bytes_, 0);
  const net::Fd file(::open(file_.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
  if (file.valid()) errno = ENOSPC;  // a short write sets none
  if (!file.valid() || ::write(file.get(), line.data(), line.size()) != std::ssize(line) ||
      ::fdatasync(file.get()) != 0) {
    return fail("cannot write {}: {}", file_, net::errno_text(errno));
  }
  room_bytes_ = room_bytes - std::min(room_bytes, line.size());
  return ok();
}

}  // namespace kvorum::cli::agent
