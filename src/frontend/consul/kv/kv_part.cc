#include "frontend/consul/kv/kv_part.h"

#include <algorithm>
#include <utility>

#include "base/glob.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/json.h"
#include "frontend/consul/kv/entry.h"
#include "frontend/consul/kv/recent_changes.h"
#include "frontend/consul/kv/writes.h"
#include "frontend/consul/unsupported.h"

namespace kvorum::consul {

namespace {

enum class KvForm : uint8_t { kEntry, kRaw, kTree, kNames };

KvForm kv_form_of(const Request& request) {
  if (request.has("keys")) return KvForm::kNames;
  if (request.has("recurse")) return KvForm::kTree;
  return request.has("raw") ? KvForm::kRaw : KvForm::kEntry;
}

struct KvRead {
  explicit KvRead(net::MemoryHolders& port) : body(port) {}
  bool is_prefix() const { return form == KvForm::kTree || form == KvForm::kNames; }
  bool found() const { return modified != 0; }
  bool shows_deletions() const { return is_prefix() || !found(); }

  KvForm form = KvForm::kEntry;
  std::string key;
  net::ReplyBody body;
  uint64_t modified = 0;  // the newest revision among its entries
  uint64_t revision = 0;  // of the state that was read
};

class KvPart final : public Part {
 public:
  explicit KvPart(Context& context)
      : context_(context), folder_(context.config.consul.prefix + "kv/") {}

 private:
  std::vector<client::Mirror::Source> sources() const override { return {{folder_, 0}}; }
  std::vector<Route> routes() override;
  void clear() override {}
  void apply(const client::Change& change) override;
  void commit(bool loaded) override {
    if (loaded) recent_ = RecentChanges(context_.mirror->revision());
  }

  void get(Exchange& exchange);
  void render(const Exchange& exchange, const client::Page& page, KvRead& read) const;
  void answer_when_mirrored(Exchange& exchange, const std::shared_ptr<KvRead>& read);
  void answer(Exchange& exchange, KvRead& read) const;

  Context& context_;
  const std::string folder_;
  RecentChanges recent_;
};

std::vector<Route> KvPart::routes() {
  const std::string& prefix = context_.config.consul.prefix;
  const auto write = [&prefix](Exchange& exchange) {
    if (!redirects_double_slash(exchange)) serve_kv_write(exchange, prefix);
  };
  return {
      {"GET", "/v1/kv/", Route::Kind::kRead, [this](Exchange& exchange) { get(exchange); }},
      {"PUT", "/v1/kv/", Route::Kind::kWrite, write},
      {"DELETE", "/v1/kv/", Route::Kind::kWrite, write},
      {"PUT", "/v1/txn", Route::Kind::kWrite,
       [&prefix](Exchange& exchange) { serve_transaction(exchange, prefix); }},
  };
}

void KvPart::apply(const client::Change& change) {
  const auto& [key, field] = change.item;
  if (!key.starts_with(folder_)) return;
  recent_.add(key, change.revision, change.kind == client::Change::Kind::kRemove && !field);
  context_.waits.note_change(key);
}

void KvPart::get(Exchange& exchange) {
  if (redirects_double_slash(exchange)) return;
  const auto read = std::make_shared<KvRead>(exchange.memory());
  read->form = kv_form_of(exchange.request());
  read->key.append(folder_).append(exchange.argument());
  if (!read->is_prefix()) {
    if (exchange.argument().empty()) return exchange.refuse(400, "Missing key name");
    if (!exchange.rights().may_read(read->key)) {
      return exchange.refuse(403, "Permission denied: the user may not read " + read->key);
    }
  }
  // One page, because only that is one state.
  client::Request request = client::fetch_all(read->is_prefix() ? client::prefix_pattern(read->key)
                                                                : literal_pattern(read->key));
  request.emplace_back(read->form == KvForm::kNames ? "NOVALUES" : "WITHCREATED");
  exchange.call({request}, [this, &exchange, read](const resp::Value& reply) {
    const Result<client::Page> page = client::Page::parse(reply);
    if (!page) return exchange.refuse(500, page.error().message);
    render(exchange, *page, *read);
    read->shows_deletions() ? answer_when_mirrored(exchange, read) : answer(exchange, *read);
  });
}

void KvPart::render(const Exchange& exchange, const client::Page& page, KvRead& read) const {
  const Request& request = exchange.request();
  // Old clients use the misspelling.
  const std::string_view separator =
      request.get(request.has("separator") ? "separator" : "seperator");
  read.revision = client::revision_of(page.id);
  std::string& json = read.body.text();
  if (read.form != KvForm::kRaw) json = '[';
  std::optional<std::string_view> previous;
  for (const client::Entry& stored : page.entries) {
    const std::optional<KvEntry> entry = KvEntry::of(stored, folder_);
    if (!entry) continue;
    read.modified = std::max(read.modified, entry->modified);
    if (read.form == KvForm::kRaw) {
      if (read.body.expect(entry->value.size())) read.body.append(std::string(entry->value));
      return;
    }
    std::string_view name = entry->name;
    if (read.form == KvForm::kNames && !separator.empty()) {
      const size_t at = name.find(separator, exchange.argument().size());
      if (at != std::string_view::npos) name = name.substr(0, at + separator.size());
    }
    if (name == previous || !read.body.fits()) continue;
    if (std::exchange(previous, name)) json += ',';
    read.form == KvForm::kNames ? append_quoted(json, name) : entry->append_json(read.body);
  }
  json += ']';
}

// The read may have seen a deletion that has no tombstone yet.
void KvPart::answer_when_mirrored(Exchange& exchange, const std::shared_ptr<KvRead>& read) {
  const auto then = [this, &exchange, read](const resp::Value&) { answer(exchange, *read); };
  context_.mirror->reach(read->revision,
                         [done = exchange.unless_failed(then)](const auto& reached) {
                           const resp::Value nothing;
                           reached ? done(&nothing) : done(tl::unexpected(reached.error()));
                         });
}

void KvPart::answer(Exchange& exchange, KvRead& read) const {
  const uint64_t deleted =
      read.shows_deletions() ? recent_.last_deletion(read.key, read.is_prefix()) : 0;
  const uint64_t revision = std::max(read.modified, std::min(deleted, read.revision));
  const auto matters = [&](std::string_view key) {
    return (read.is_prefix() ? key.starts_with(read.key) : key == read.key) &&
           exchange.rights().may_read(key);
  };
  // A change that has overtaken the read would not wake the query.
  const bool may_block = index_of(revision) <= exchange.request().index;
  if (may_block && recent_.has_change_after(read.revision, matters)) return exchange.start_over();
  if (exchange.blocks(revision, {{read.key, read.is_prefix()}})) return;
  const bool lists_root = read.form == KvForm::kNames && exchange.argument().empty();
  if (!read.found() && !lists_root) return exchange.reply_empty(404);
  if (read.form != KvForm::kRaw) return exchange.reply_json(read.body);
  exchange.add_header("Content-Security-Policy", "sandbox");
  exchange.reply(200, "text/plain; charset=utf-8", read.body);
}

}  // namespace

std::unique_ptr<Part> make_kv_part(Context& context) {
  return std::make_unique<KvPart>(context);
}

}  // namespace kvorum::consul
