// Renderer: appends the elements of one reply to its text, without a JSON tree. No I/O.
// It leaves out the metadata, notes and outputs whose keys the caller may not read.
#pragma once

#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "frontend/consul/registry/caller.h"

namespace kvorum::consul::registry {

// A stored check, serfHealth or maintenance.
struct ShownCheck {
  // The kAgentCheck of an agent, or the one that a node without an agent always passes.
  bool is_heartbeat() const {
    return owner == nullptr || (owner->is_node() && owner->is_of_agent && check.id == kAgentCheck);
  }

  std::string_view node;
  const Record* owner;  // null for the serfHealth of a node without an agent
  const RecordCheck& check;
  client::CheckState state;
};
using VisitCheck = FunctionRef<void(const ShownCheck&)>;

void visit_checks(const Record& record, VisitCheck visit);
// Without those of its instances.
void visit_checks(const Node& node, VisitCheck visit);
void visit_agent_check(const Node& node, VisitCheck visit);

// Lower bounds for the text of a check, and for that of a health entry without its checks.
size_t least_bytes_of(const ShownCheck& shown);
size_t least_bytes_of(const Record& instance);

class Renderer {
 public:
  explicit Renderer(const Caller& caller) : caller_(caller) {}

  // Adds a comma unless a list or object has just begun.
  void separate();
  void name(std::string_view text);
  void node(const Node& node);
  void service(const Record& instance);
  void agent_service(const Record& instance);
  void check(const ShownCheck& shown);
  // The list of the checks of an instance and of its node.
  void checks(const Record& instance);
  void catalog_entry(const Record& instance);
  void health_entry(const Record& instance);

  const Node& node_of(const Record& record);
  std::string_view meta_of(const Node& node) const;

  std::string out;

 private:
  // Each appends `head`, and then the value.
  void raw(std::string_view head, std::string_view json) { out.append(head).append(json); }
  void text(std::string_view head, std::string_view value);
  void number(std::string_view head, uint64_t value);
  void tags(std::string_view head, const Record* instance);
  void address(std::string_view head, const Record& instance);
  void tagged_addresses(std::string_view head, const Record& instance);
  void weights(std::string_view head, const Record& instance);

  std::string_view address_of(const Node& node) const;
  void begin_node(const Node& node);
  void begin_service(const Record& instance, std::string_view no_meta);
  void end_with_indexes(const Record* record, const client::StoredState* state = nullptr);

  const Caller& caller_;
  // Most instances of a reply are on the same node as the one before.
  const Node* last_node_ = nullptr;
  const Node* begun_node_ = nullptr;
  std::string node_beginning_;
  const Node* checked_node_ = nullptr;
  std::string node_checks_;
};

}  // namespace kvorum::consul::registry
