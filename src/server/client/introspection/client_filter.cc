#include "server/client/introspection/client_filter.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/letter_case.h"
#include "base/parse_number.h"
#include "net/address.h"
#include "net/connection.h"
#include "resp/decimal.h"
#include "server/client/introspection/client_lines.h"
#include "server/client/text.h"

namespace kvorum::server {

namespace {

// No connection here belongs to a master or replica, because peers have their own port.
constexpr std::string_view kClientTypes[] = {"normal", "master", "replica", "pubsub"};
constexpr const char* kEncodedTexts[] = {"addr", "laddr", "user"};

struct FilteredClient {
  const Session& session;
  Monotonic now;
  bool asks;

  std::string seconds_since(Monotonic time) const {
    return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(now - time).count());
  }
  std::string ip() const { return std::string(net::host_of(session.info.address)); }
};

struct ClientProperty {
  enum class Match : uint8_t { kEqual, kAtLeast, kLetters };

  std::string_view name;
  std::string (*of)(const FilteredClient& client);
  Match match = Match::kEqual;
  std::string_view letters = {};  // that Valkey knows
};

constexpr ClientProperty kClientProperties[] = {
    {"id", [](const FilteredClient& c) { return std::to_string(c.session.id); }},
    {"type",
     [](const FilteredClient& c) {
       return std::string(c.session.subscribed() ? "pubsub" : "normal");
     }},
    {"addr", [](const FilteredClient& c) { return c.session.info.address; }},
    {"laddr", [](const FilteredClient& c) { return c.session.info.local_address; }},
    {"ip", [](const FilteredClient& c) { return c.ip(); }},
    {"user", [](const FilteredClient& c) { return c.session.account->user.name; }},
    {"name", [](const FilteredClient& c) { return c.session.info.name; }},
    {"lib-name", [](const FilteredClient& c) { return c.session.info.library_name; }},
    {"lib-ver", [](const FilteredClient& c) { return c.session.info.library_version; }},
    {"db", [](const FilteredClient& c) { return std::to_string(c.session.database); }},
    {"maxage", [](const FilteredClient& c) { return c.seconds_since(c.session.info.connected_at); },
     ClientProperty::Match::kAtLeast},
    {"idle",
     [](const FilteredClient& c) {
       return c.seconds_since(c.asks ? c.now : c.session.connection->active_at());
     },
     ClientProperty::Match::kAtLeast},
    {"flags", [](const FilteredClient& c) { return client_flags(c.session, c.asks); },
     ClientProperty::Match::kLetters, "OSMPxbtRBdcuAUreTIiEN"},
    {"capa",
     [](const FilteredClient& c) {
       return std::string(c.session.info.follows_redirects ? "r" : "");
     },
     ClientProperty::Match::kLetters, "r"},
};

// nullptr if there is no such option.
const ClientProperty* property_of(std::string_view option) {
  const bool negated = option.starts_with("not-");
  const auto* found =
      std::ranges::find(kClientProperties, option.substr(negated ? 4 : 0), &ClientProperty::name);
  if (found == std::end(kClientProperties)) return nullptr;
  return negated && found->match == ClientProperty::Match::kAtLeast ? nullptr : found;
}

bool has_property(const FilteredClient& client, const ClientProperty& property,
                  const std::set<std::string>& values) {
  const std::string own = property.of(client);
  if (property.match == ClientProperty::Match::kEqual) return values.contains(own);
  const std::string& value = *values.begin();
  return property.match == ClientProperty::Match::kLetters
             ? value.find_first_not_of(own) == std::string::npos
             : resp::parse_integer(own) >= resp::parse_integer(value);
}

Result<std::string> parse_client_type(std::string_view word) {
  std::string type = lower_case(word);
  if (type == "slave") type = "replica";
  if (type == "primary") type = "master";
  if (std::ranges::count(kClientTypes, type) == 0)
    return fail("ERR Unknown client type '{}'", word);
  return type;
}

Result<std::string> parse_property(const ClientProperty& property, std::string_view value,
                                   uint32_t databases) {
  const std::string_view name = property.name;
  const std::optional<int64_t> number = resp::parse_integer(value);
  if (name == "type") return parse_client_type(value);
  if (name == "id" && number.value_or(0) < 1) return fail("ERR client-id should be greater than 0");
  if (name == "db") {
    if (!number) return fail("ERR DB is not an integer or out of range");
    if (static_cast<uint64_t>(*number) >= databases) {
      return fail("ERR DB number should be between 0 and {}", databases - 1);
    }
  }
  if (property.match == ClientProperty::Match::kAtLeast) {
    if (!number) return fail("ERR {} is not an integer or out of range", name);
    if (*number < 1) return fail("ERR {} should be greater than 0", name);
  }
  if (!property.letters.empty() &&
      value.find_first_not_of(property.letters) != std::string_view::npos) {
    return fail("ERR Unknown {} found in the provided filter: {}", name, value);
  }
  return std::string(value);
}

}  // namespace

// As in Redis, an option that is repeated replaces the earlier one.
Result<ClientFilter> ClientFilter::parse(command::Args options, uint32_t databases,
                                         const FunctionRef<bool(std::string_view)>& is_user) {
  ClientFilter filter;
  for (size_t i = 0; i < options.size();) {
    const std::string option = lower_case(options[i++]);
    if (i == options.size()) return fail("ERR syntax error");
    if (option == "skipme" && (same_word(options[i], "yes") || same_word(options[i], "no"))) {
      filter.skips_asker_ = same_word(options[i++], "yes");
      continue;
    }
    const ClientProperty* property = property_of(option);
    if (property == nullptr) return fail("ERR syntax error");
    if (property->name == "user" && !is_user(options[i])) {
      return fail("ERR No such user '{}'", options[i]);
    }
    std::set<std::string>& values = filter.conditions_[option];
    if (option != "not-id") values.clear();
    do {
      const Result<std::string> value = parse_property(*property, options[i++], databases);
      if (!value) return tl::unexpected(value.error());
      values.insert(*value);
    } while (property->name == "id" && i < options.size() && resp::parse_integer(options[i]));
  }
  return filter;
}

ClientFilter ClientFilter::of_ids(std::span<const std::string> ids) {
  ClientFilter filter;
  filter.conditions_["id"].insert(ids.begin(), ids.end());
  return filter;
}

void ClientFilter::for_each_candidate(const SessionTable& sessions,
                                      const SessionTable::Visit& visit) const {
  const auto ids = conditions_.find("id");
  if (ids == conditions_.end()) return sessions.for_each(visit);
  for (const std::string& id : ids->second) {
    if (Session* session = sessions.find(parse_number<uint64_t>(id).value_or(0))) visit(*session);
  }
}

bool ClientFilter::matches(const Session& session, Monotonic now, bool asks) const {
  if (session.departure.expelled_at) return false;
  return std::ranges::all_of(conditions_, [&](const auto& condition) {
    const auto& [option, values] = condition;
    const ClientProperty* property = property_of(option);
    return property != nullptr &&
           has_property({session, now, asks}, *property, values) == (option == property->name);
  });
}

size_t ClientFilter::named(bool members_share_host) const {
  if (conditions_.contains("id")) return conditions_.at("id").size();
  if (!conditions_.contains("addr")) return 0;
  const std::string& address = *conditions_.at("addr").begin();
  const bool loopback = address.starts_with("127.") || address.starts_with("[::1]");
  return is_unix_socket(address) || (loopback && !members_share_host) ? 0 : 1;
}

bool ClientFilter::is_for_all_members(bool members_share_host) const {
  const auto has = [this](const char* option) { return conditions_.contains(option); };
  if (has("id") || has("addr") || has("laddr")) return false;
  if (!has("ip")) return has("user") || has("name");
  const std::string& ip = *conditions_.at("ip").begin();
  return members_share_host || !(ip.starts_with("127.") || ip == "::1" || ip == "[::1]");
}

ClientFilter ClientFilter::older_than(std::chrono::seconds age) const {
  ClientFilter older = *this;
  if (age.count() == 0) return older;
  std::set<std::string>& values = older.conditions_["maxage"];
  const int64_t given = values.empty() ? 0 : resp::parse_integer(*values.begin()).value_or(0);
  values = {std::to_string(std::min(given, INT64_MAX - age.count()) + age.count())};
  return older;
}

//   filter = id:varint type+1:u8 age:varint (set:u8 text:bytes){3} (option:bytes value:bytes)*
//
// A number of 0 is not set. Members below level 10 refuse the last part.
std::string ClientFilter::encode() const {
  auto rest = conditions_;
  const auto take = [&rest](const char* option) -> std::optional<std::string> {
    const auto found = rest.find(option);
    if (found == rest.end() || found->second.size() != 1) return std::nullopt;
    return *rest.extract(found).mapped().begin();
  };
  const auto take_number = [&take](const char* option) {
    return static_cast<uint64_t>(resp::parse_integer(take(option).value_or("")).value_or(0));
  };
  std::string encoded;
  ByteWriter writer(encoded);
  writer.varint(take_number("id"));
  const std::optional<std::string> type = take("type");
  writer.u8(
      static_cast<uint8_t>(type ? std::ranges::find(kClientTypes, *type) - kClientTypes + 1 : 0));
  writer.varint(take_number("maxage"));
  for (const char* option : kEncodedTexts) {
    const std::optional<std::string> text = take(option);
    writer.u8(text ? 1 : 0);
    writer.string(text.value_or(""));
  }
  for (const auto& [option, values] : rest) {
    for (const std::string& value : values) {
      writer.string(option);
      writer.string(value);
    }
  }
  return encoded;
}

std::optional<ClientFilter> ClientFilter::decode(std::string_view encoded) {
  ClientFilter filter;
  const auto add = [&filter](std::string_view option, std::string_view value) {
    filter.conditions_[std::string(option)].emplace(value);
  };
  ByteReader reader(encoded);
  if (const uint64_t id = reader.varint(); id != 0) add("id", std::to_string(id));
  const size_t type = reader.u8();
  if (type > std::size(kClientTypes)) return std::nullopt;
  if (type != 0) add("type", kClientTypes[type - 1]);
  if (const uint64_t age = reader.varint(); age != 0) add("maxage", std::to_string(age));
  for (const char* option : kEncodedTexts) {
    const bool set = reader.u8() != 0;
    const std::string_view text = reader.string();
    if (set) add(option, text);
  }
  while (reader.ok() && !reader.done()) {
    const std::string_view option = reader.string();
    add(option, reader.string());
  }
  return reader.done() ? std::optional(filter) : std::nullopt;
}

}  // namespace kvorum::server
