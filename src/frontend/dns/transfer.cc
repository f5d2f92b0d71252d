#include "frontend/dns/transfer.h"

#include <tuple>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

void emit_set(const NameNode& node, uint16_t type, const EmitRecord& emit) {
  const RecordSet* set = node.find(type);
  if (set == nullptr) return;
  if (type == kHostAlias) type = KNOT_RRTYPE_CNAME;
  for (const auto& [data, sources] : set->members) {
    emit(node.name, type, set->transferred_ttl(), data);
    if (type == KNOT_RRTYPE_CNAME || type == KNOT_RRTYPE_DNAME) break;
  }
}

// Secondaries refuse a zone with records that a CNAME or a DNAME hides.
void emit_node(const NameNode& node, const EmitRecord& emit) {
  if (node.is_redirected()) return;
  const uint16_t alias = node.alias_type();
  if (alias != 0) emit_set(node, alias, emit);
  for (const auto& [type, set] : node.sets) {
    if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_CNAME || type == kHostAlias) continue;
    if (type == KNOT_RRTYPE_DS && node.is_apex()) continue;
    if (alias == 0 || may_accompany_alias(type)) emit_set(node, type, emit);
  }
}

// RFC 5936 3.2: a zone has the NS and DS records of the zones below it, and their glue.
void emit_delegation(const Settings& settings, const NameTree& tree, const NameNode& child,
                     const EmitRecord& emit) {
  emit_set(child, KNOT_RRTYPE_DS, emit);
  const RecordSet* servers = child.find(KNOT_RRTYPE_NS);
  if (servers == nullptr)
    return emit(child.name, KNOT_RRTYPE_NS, settings.options.ttl_s, settings.nameserver);
  emit_set(child, KNOT_RRTYPE_NS, emit);
  for (const auto& [name, sources] : servers->members) {
    const NameNode* server = tree.find(name);
    if (server == nullptr || server->apex() != &child) continue;
    emit_set(*server, KNOT_RRTYPE_A, emit);
    emit_set(*server, KNOT_RRTYPE_AAAA, emit);
  }
}

void emit_difference(const NameTree& tree, const NameNode& apex, uint64_t known,
                     const EmitRecord& emit) {
  struct Span {
    const JournalEntry* first;
    const JournalEntry* last;
  };
  std::map<std::tuple<std::string_view, uint16_t, std::string_view>, Span> changed;
  for (const JournalEntry& entry : tree.journal()) {
    const auto& [owner, type, data, ttl, rank] = entry.record;
    if (entry.revision <= known || tree.closest(owner).apex() != &apex) continue;
    changed.try_emplace({owner, type, data}, Span{&entry, &entry}).first->second.last = &entry;
  }
  for (const bool added : {false, true}) {
    emit(apex.name, KNOT_RRTYPE_SOA, tree.soa_ttl(apex),
         tree.soa(apex, added ? tree.serial() : tree.serial_of(known)));
    for (const auto& [record, span] : changed) {
      const bool restored =
          !span.first->added && span.last->added && span.first->ttl == span.last->ttl;
      const JournalEntry& entry = added ? *span.last : *span.first;
      if (restored || entry.added != added) continue;
      emit(entry.record.owner, entry.record.type, entry.ttl, entry.record.data);
    }
  }
}

}  // namespace

void transfer_zone(const Settings& settings, const NameTree& tree, const NameNode& apex,
                   uint32_t serial, std::optional<uint32_t> known_serial, const EmitRecord& emit) {
  const std::string soa = tree.soa(apex, serial);
  emit(apex.name, KNOT_RRTYPE_SOA, tree.soa_ttl(apex), soa);
  if (known_serial && !is_newer(serial, *known_serial)) return;
  const uint32_t behind = serial - known_serial.value_or(0);
  if (known_serial && serial == tree.serial() && behind <= tree.revision() - tree.journal_floor()) {
    emit_difference(tree, apex, tree.revision() - behind, emit);
  } else {
    if (!apex.sets.contains(KNOT_RRTYPE_NS))
      emit(apex.name, KNOT_RRTYPE_NS, settings.options.ttl_s, settings.nameserver);
    for (const auto& [name, node] : tree.nodes()) {
      if (node.apex() == &apex) {
        emit_node(node, emit);
      } else if (node.is_apex() && node.parent != nullptr && node.parent->apex() == &apex) {
        emit_delegation(settings, tree, node, emit);
      }
    }
  }
  emit(apex.name, KNOT_RRTYPE_SOA, tree.soa_ttl(apex), soa);
}

}  // namespace kvorum::dns
