// The modes of `kvorum watch` that print: each change, or with --copy the whole value of a key.

#include <utility>

#include "base/event_id.h"
#include "base/file_text.h"
#include "cli/printing.h"
#include "cli/watch/key_values.h"
#include "cli/watch/output_file.h"
#include "cli/watch/watcher.h"
#include "resp/quoting.h"

namespace kvorum::cli {

namespace {

std::string change_as_json(const client::Event& change) {
  return fmt::format(R"({{"id": {}, "event": {}, "key": {}{}}})", printable_json(change.id),
                     printable_json(change.name), printable_json(change.key),
                     change.value ? R"(, "value": )" + printable_json(*change.value) : "");
}

std::string change_as_text(const client::Event& change) {
  std::string line = fmt::format("{} {}", change.id, change.name);
  if (change.kind == client::Event::Kind::kChange) line.append(" ").append(change.key);
  if (change.value) line.append(" ").append(*change.value);
  return printable(line);
}

class ChangePrinter final : public Watcher {
 public:
  ChangePrinter(const WatchOptions& options, std::string last)
      : options_(options), last_(std::move(last)) {}

  Status take(Feed& feed, const client::Event& event) override {
    const Status status = print(event).and_then([&] { return remember(feed.position()); });
    if (!status) give_up(status.error());
    return ok();
  }

 private:
  // Of all `sync` messages, only the one that ends a state is printed.
  Status print(const client::Event& change) {
    in_state_ |= change.kind == client::Event::Kind::kReset;
    if (change.kind == client::Event::Kind::kSync && !std::exchange(in_state_, false)) return ok();
    return print_line(options_.json ? change_as_json(change) : change_as_text(change));
  }

  Status remember(const std::string& id) {
    if (std::exchange(last_, id) == id || options_.state_file.empty()) return ok();
    return write_output_file(options_.state_file, id + "\n");
  }

  const WatchOptions& options_;
  std::string last_;
  bool in_state_ = false;
};

// An element of a value, in both formats of the output.
struct ShownElement {
  std::string text;
  std::string json;
};
using ShownElements = std::vector<ShownElement>;

ShownElement shown_string(std::string_view bytes) {
  return {printable(bytes), printable_json(bytes)};
}

ShownElement shown_group(const ShownElements& parts, std::string_view brackets = "[]") {
  std::vector<std::string_view> texts;
  std::vector<std::string_view> jsons;
  for (const ShownElement& part : parts) {
    texts.emplace_back(part.text);
    jsons.emplace_back(part.json);
  }
  return {fmt::format("{}", fmt::join(texts, "  ")),
          fmt::format("{}{}{}", brackets[0], fmt::join(jsons, ", "), brackets[1])};
}

ShownElements shown_array(const resp::Value& array) {
  ShownElements elements;
  for (const resp::Value& each : array.elements) {
    elements.push_back(each.elements.empty() ? shown_string(each.text)
                                             : shown_group(shown_array(each)));
  }
  return elements;
}

ShownElements shown_fetched(const KeyValue& value) {
  ShownElements elements;
  if (value.type == "string") elements.push_back(shown_string(value.text));
  for (const std::string& member : value.members) elements.push_back(shown_string(member));
  for (const auto& [field, text] : value.fields) {
    elements.push_back({fmt::format("{}  {}", printable(field), printable(text)),
                        fmt::format("{}: {}", printable_json(field), printable_json(text))});
  }
  return elements;
}

// FETCH does not return lists, sorted sets and streams, so these take a second command.
Result<ShownElements> read_elements(Feed& feed, const std::string& key, const KeyValue& value) {
  Request request;
  if (value.type == "list") request = {"LRANGE", key, "0", "-1"};
  if (value.type == "zset") request = {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (value.type == "stream") request = {"XRANGE", key, "-", "+"};
  if (request.empty()) return shown_fetched(value);
  const Result<resp::Value> reply = feed.call(request);
  if (!reply) return tl::unexpected(reply.error());
  ShownElements elements = shown_array(*reply);
  if (value.type != "zset") return elements;
  ShownElements pairs;
  for (size_t i = 0; i + 1 < elements.size(); i += 2) {
    pairs.push_back(shown_group({elements[i], elements[i + 1]}));
  }
  return pairs;
}

class CopyPrinter final : public Watcher {
 public:
  explicit CopyPrinter(const WatchOptions& options) : key_(options.pattern), json_(options.json) {}

  Status begin(Feed& feed) override {
    Result<KeyValues> values = feed.read(client::fetch(key_));
    if (!values) return tl::unexpected(values.error());
    const KeyValue& value = values->keys[key_];
    const Result<ShownElements> elements = read_elements(feed, key_, value);
    if (!elements) return tl::unexpected(elements.error());
    // Only a stream can exist without elements.
    print(values->id, elements->empty() && value.type != "stream" ? "none" : value.type, *elements);
    return ok();
  }

 private:
  void print(const std::string& id, const std::string& type, const ShownElements& elements) {
    const std::string rest = json_ ? as_json(type, elements) : as_text(type, elements);
    if (std::exchange(printed_, rest) == rest) return;
    const Status status = print_line(json_ ? fmt::format(R"({{"id": "{}", {}}})", id, rest)
                                           : fmt::format("{} {}", id, rest));
    if (!status) give_up(status.error());
  }

  std::string as_json(const std::string& type, const ShownElements& elements) const {
    std::string value = "null";
    if (type == "string") {
      value = elements[0].json;
    } else if (type != "none") {
      value = shown_group(elements, type == "hash" ? "{}" : "[]").json;
    }
    return fmt::format(R"("key": {}, "type": "{}", "value": {})", printable_json(key_), type,
                       value);
  }

  std::string as_text(const std::string& type, const ShownElements& elements) const {
    std::string text = fmt::format("{} {}", type, printable(key_));
    for (const ShownElement& element : elements) text.append("\n    ").append(element.text);
    return text;
  }

  std::string key_;
  bool json_;
  std::string printed_;  // without its id
};

}  // namespace

Result<std::string> first_position(const WatchOptions& options) {
  std::string last = options.after.empty() ? "now" : options.after;
  if (!options.state_file.empty()) {
    const auto state = read_if_present(options.state_file);
    if (!state) return tl::unexpected(state.error());
    const std::string text = state->value_or("");
    std::string_view lines = without_blanks(without_byte_order_mark(text));
    if (!lines.empty()) last = without_blanks(take_line(lines));
  }
  if (last != "now" && last != client::kFromState && !EventId::parse(last)) {
    return fail("'{}' is not an id such as 42-0: check --after and --state", printable(last));
  }
  return last;
}

std::unique_ptr<Watcher> make_change_printer(const WatchOptions& options, std::string position) {
  return std::make_unique<ChangePrinter>(options, std::move(position));
}

std::unique_ptr<Watcher> make_copy_printer(const WatchOptions& options) {
  return std::make_unique<CopyPrinter>(options);
}

}  // namespace kvorum::cli
