// Lifetimes: the deadlines of the keys and fields that expire, and the checks that answers have
// requested for them. Checks only move deadlines. Events add and remove them.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/function_ref.h"
#include "client/change.h"
#include "frontend/dns/source.h"

namespace kvorum::dns {

using client::Change;
using client::Item;

class Lifetimes {
 public:
  // Returns whether the change has added or removed a lifetime. The
  // caller must then link the sources of its item again, before any of them is read.
  bool apply(const Change& change);
  const Lifetime* find(std::string_view key) const;
  const Lifetime* find(std::string_view key, std::string_view field) const;
  // Visits the keys with lifetimes of their own or of fields, with the memory that those take.
  void visit(FunctionRef<void(const std::string& key, size_t bytes)> visit) const;
  size_t bytes() const { return bytes_; }

  void request_check(const Lifetime& lifetime);
  std::set<Item> take_checks() { return std::exchange(checks_, {}); }
  // `ttl_ms` is the reply of PTTL.
  void checked(const Item& item, int64_t ttl_ms, Monotonic asked);

 private:
  using Field = std::pair<std::string, std::string>;

  Lifetime* of(const Item& item);
  Lifetime& add(const Item& item);
  bool erase(const Item& item);
  bool erase_fields(const std::string& key);

  std::map<std::string, Lifetime, std::less<>> keys_;
  std::map<Field, Lifetime> fields_;
  std::set<Item> checks_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::dns
