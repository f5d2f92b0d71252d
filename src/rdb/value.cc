#include "rdb/value.h"

namespace kvorum::rdb {
namespace {

using VisitString = std::function<void(std::string_view)>;

void visit_strings(const String& string, const VisitString& visit) {
  visit(string);
}

void visit_strings(const List& list, const VisitString& visit) {
  for (const std::string& element : list.elements) visit(element);
}

void visit_strings(const Set& set, const VisitString& visit) {
  for (const std::string& member : set.members) visit(member);
}

void visit_strings(const Hash& hash, const VisitString& visit) {
  for (const Field& field : hash.fields) {
    visit(field.name);
    visit(field.value);
  }
}

void visit_strings(const SortedSet& set, const VisitString& visit) {
  for (const Scored& scored : set.members) visit(scored.member);
}

void visit_strings(const Stream& stream, const VisitString& visit) {
  for (const StreamEntry& entry : stream.entries) {
    for (const auto& [name, value] : entry.fields) {
      visit(name);
      visit(value);
    }
  }
  for (const Group& group : stream.groups) {
    visit(group.name);
    for (const Consumer& consumer : group.consumers) visit(consumer.name);
  }
}

}  // namespace

void for_each_string(const Value& value, const std::function<void(std::string_view)>& visit) {
  std::visit([&visit](const auto& typed) { visit_strings(typed, visit); }, value);
}

}  // namespace kvorum::rdb
