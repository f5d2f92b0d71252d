#include "cli/import/redis/key_reader.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/clock.h"
#include "base/parse_number.h"
#include "rdb/codec.h"

namespace kvorum::import::redis {

namespace {

constexpr size_t kPageElements = 256;

// Null if the reply is shorter.
const resp::Value& element(const resp::Value& reply, size_t index) {
  static const resp::Value kNull;
  return index < reply.elements.size() ? reply.elements[index] : kNull;
}

const resp::Value& named(const resp::Value& map, const char* name) {
  size_t i = 0;
  while (i < map.elements.size() && map.elements[i].text != name) i += 2;
  return element(map, i + 1);
}

uint64_t at_least_zero(const resp::Value& reply) {
  return static_cast<uint64_t>(std::max<int64_t>(reply.integer, 0));
}

uint64_t number_in(std::string_view text) {
  return parse_number<uint64_t>(text).value_or(0);
}

rdb::StreamId id_in(const resp::Value& reply) {
  const size_t dash = reply.text.find('-');
  return {number_in(reply.text.substr(0, dash)), number_in(reply.text.substr(dash + 1))};
}

// Where the next page of XRANGE or XPENDING starts; empty after the last one.
std::string start_after(const Replies& page) {
  return page.size() < kPageElements ? "" : "(" + element(page.back(), 0).text;
}

}  // namespace

KeyReader::KeyReader(Server& server, uint64_t db)
    : send_(server.reader()), db_(db), relative_deadlines_(server.is_old()) {}

KeyReader::KeyReader(Target& target, uint64_t db) : send_(target.reader()), db_(db) {}

Result<Replies> KeyReader::pipeline(Requests requests) {
  requests.insert(requests.begin(), Request{"SELECT", std::to_string(db_)});
  auto replies = send_(requests);
  if (!replies) return replies;
  if (replies->front().is_error()) return fail("SELECT {} failed: {}", db_, replies->front().text);
  replies->erase(replies->begin());
  return replies;
}

Result<Replies> KeyReader::ask_each(const std::string& command,
                                    const std::vector<std::string>& keys) {
  Requests requests;
  for (const std::string& key : keys) requests.push_back({command, key});
  return pipeline(std::move(requests));
}

Result<std::vector<uint64_t>> KeyReader::deadlines(const std::vector<std::string>& keys) {
  const auto replies = ask_each(relative_deadlines_ ? "PTTL" : "PEXPIRETIME", keys);
  if (!replies) return tl::unexpected(replies.error());
  const uint64_t base = relative_deadlines_ ? SystemClock().wall_ms() : 0;
  std::vector<uint64_t> found;
  for (const resp::Value& reply : *replies) {
    if (reply.is_error() && client::classify(reply.text).kind == client::ErrorKind::kDenied) {
      return fail("cannot read deadlines: {}", reply.text);
    }
    // A key that has disappeared since its value was read gets a deadline in the past.
    const uint64_t special = reply.integer == -1 ? 0 : 1;
    found.push_back(reply.integer < 0 ? special : base + at_least_zero(reply));
  }
  return found;
}

Result<std::vector<Contents>> KeyReader::read(const std::vector<std::string>& keys) {
  const auto dumps = ask_each("DUMP", keys);
  if (!dumps) return tl::unexpected(dumps.error());
  std::vector<Contents> found(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    const resp::Value& dump = (*dumps)[i];
    if (dump.is_null()) continue;
    if (!dump.is_error()) found[i].value = rdb::decode_unchecked(dump.text);
    if (!found[i].value) found[i].value = read_in_pages(keys[i]);
    if (!status_) return tl::unexpected(status_.error());
    if (!problem_.empty()) found[i] = {.problem = std::exchange(problem_, {})};
  }
  const auto times = deadlines(keys);
  if (!times) return tl::unexpected(times.error());
  for (size_t i = 0; i < keys.size(); ++i) found[i].deadline = (*times)[i];
  return found;
}

resp::Value KeyReader::call(const Request& request) {
  if (!status_ || !problem_.empty()) return {};
  auto replies = pipeline({request});
  if (!replies) {
    status_ = tl::unexpected(replies.error());
  } else if (replies->front().is_error()) {
    problem_ = replies->front().text;
  } else {
    return std::move(replies->front());
  }
  return {};
}

std::optional<rdb::Value> KeyReader::read_in_pages(const std::string& key) {
  const std::string type = call({"TYPE", key}).text;
  if (type == "string") return call({"GET", key}).text;
  if (type == "list") return rdb::List{range({"LRANGE", key, "", ""})};
  if (type == "set") return read_set(key);
  if (type == "hash") return read_hash(key);
  if (type == "zset") return read_sorted_set(key);
  if (type == "stream") return read_stream(key);
  if (type != "none" && problem_.empty()) problem_ = "kvorum does not have the type " + type;
  return std::nullopt;
}

// Fills in the first and last index of each page, which follow the key.
std::vector<std::string> KeyReader::range(Request request) {
  std::vector<std::string> texts;
  for (size_t first = 0;; first += kPageElements) {
    request[2] = std::to_string(first);
    request[3] = std::to_string(first + kPageElements - 1);
    Replies page = call(request).elements;
    if (page.empty()) return texts;
    for (resp::Value& each : page) texts.push_back(std::move(each.text));
  }
}

void KeyReader::scan(const std::string& command, const std::string& key,
                     const std::function<void(const Replies&)>& visit) {
  std::string cursor = "0";
  do {
    const resp::Value page = call({command, key, cursor, "COUNT", std::to_string(kPageElements)});
    cursor = element(page, 0).text;
    if (!element(page, 1).elements.empty()) visit(element(page, 1).elements);
  } while (cursor != "0" && !cursor.empty());
}

rdb::Set KeyReader::read_set(const std::string& key) {
  std::set<std::string> members;
  scan("SSCAN", key, [&](const Replies& page) {
    for (const resp::Value& member : page) members.insert(member.text);
  });
  return {{members.begin(), members.end()}};
}

rdb::Hash KeyReader::read_hash(const std::string& key) {
  rdb::Hash hash;
  std::set<std::string> seen;
  scan("HSCAN", key, [&](const Replies& page) {
    Request request{"HPEXPIRETIME", key, "FIELDS", std::to_string(page.size() / 2)};
    for (size_t i = 0; i < page.size(); i += 2) request.push_back(page[i].text);
    const resp::Value times = call(request);
    if (client::classify(problem_).kind == client::ErrorKind::kUnknownCommand) problem_.clear();
    for (size_t i = 0; i + 1 < page.size(); i += 2) {
      const resp::Value& time = element(times, i / 2);
      if (time.integer == -2 || !seen.insert(page[i].text).second) continue;
      hash.fields.push_back({page[i].text, page[i + 1].text, at_least_zero(time)});
    }
  });
  return hash;
}

rdb::SortedSet KeyReader::read_sorted_set(const std::string& key) {
  std::vector<std::string> texts = range({"ZRANGE", key, "", "", "WITHSCORES"});
  rdb::SortedSet set;
  for (size_t i = 0; i + 1 < texts.size(); i += 2) {
    set.members.push_back({std::strtod(texts[i + 1].c_str(), nullptr), std::move(texts[i])});
  }
  return set;
}

rdb::Stream KeyReader::read_stream(const std::string& key) {
  rdb::Stream stream;
  for (std::string start = "-"; !start.empty();) {
    const Replies page =
        call({"XRANGE", key, start, "+", "COUNT", std::to_string(kPageElements)}).elements;
    for (const resp::Value& each : page) {
      rdb::StreamEntry& entry = stream.entries.emplace_back();
      entry.id = id_in(element(each, 0));
      const Replies& words = element(each, 1).elements;
      for (size_t i = 0; i + 1 < words.size(); i += 2) {
        entry.fields.emplace_back(words[i].text, words[i + 1].text);
      }
    }
    start = start_after(page);
  }
  const resp::Value info = call({"XINFO", "STREAM", key});
  stream.last_id = id_in(named(info, "last-generated-id"));
  stream.max_deleted_id = id_in(named(info, "max-deleted-entry-id"));
  stream.entries_added =
      std::max<uint64_t>(at_least_zero(named(info, "entries-added")), stream.entries.size());
  const Replies groups = call({"XINFO", "GROUPS", key}).elements;
  for (const resp::Value& group : groups) stream.groups.push_back(read_group(key, group));
  return stream;
}

rdb::Group KeyReader::read_group(const std::string& key, const resp::Value& info) {
  rdb::Group group;
  group.name = named(info, "name").text;
  group.last_delivered = id_in(named(info, "last-delivered-id"));
  const resp::Value& entries_read = named(info, "entries-read");
  if (!entries_read.is_null()) group.entries_read = at_least_zero(entries_read);
  const auto time_before = [](const resp::Value& idle) {
    return static_cast<int64_t>(SystemClock().wall_ms() - at_least_zero(idle));
  };
  const Replies consumers = call({"XINFO", "CONSUMERS", key, group.name}).elements;
  for (const resp::Value& each : consumers) {
    rdb::Consumer& consumer = group.consumers.emplace_back();
    consumer.name = named(each, "name").text;
    consumer.seen_ms = consumer.active_ms = time_before(named(each, "idle"));
    for (std::string start = "-"; !start.empty();) {
      const std::string count = std::to_string(kPageElements);
      const Replies page =
          call({"XPENDING", key, group.name, start, "+", count, consumer.name}).elements;
      for (const resp::Value& row : page) {
        consumer.pending.push_back(
            {id_in(element(row, 0)), time_before(element(row, 2)), at_least_zero(element(row, 3))});
      }
      start = start_after(page);
    }
  }
  uint64_t owned = 0;
  for (const rdb::Consumer& consumer : group.consumers) owned += consumer.pending.size();
  if (owned < at_least_zero(named(info, "pending")) && problem_.empty()) {
    problem_ = "a group changed while it was read, or has entries that XNACK has released";
  }
  return group;
}

}  // namespace kvorum::import::redis
