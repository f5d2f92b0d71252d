// What the Relay reads and changes in the messages of others. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "frontend/dns/message.h"

namespace kvorum::dns {

// Parses `reply` into `parsed`.
bool is_reply_to(const Query& query, std::string_view reply, Query& parsed);
// The same question and flags, without the client's cookie or signature. `udp_bytes` is the size to
// offer, or 0 for a query without EDNS.
std::string plain_query(const Query& query, size_t udp_bytes);
// A recursive query.
std::string query_for(std::string_view name, uint16_t type);
// The target of the CNAME with which an answer for addresses ends. Empty for other replies.
std::string unresolved_alias(const Query& reply);
// Copies the addresses and CNAMEs among the answers, as far as they fit.
void copy_answers(const Query& reply, Message& message);
// Adds EDNS options if the reply ends with an OPT record that has none, and they fit.
void add_options(std::string& reply, std::string_view options, size_t bytes_max, Query& scratch);

}  // namespace kvorum::dns
