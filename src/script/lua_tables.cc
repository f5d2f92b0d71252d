// What Lua calls instead of the functions of its ltable.c (see CMakeLists.txt). Those can pass
// millions of slots within one instruction, and tell nobody. These follow the same algorithms, so
// pairs() and # give what they give in Redis, but they charge for each slot.

#include "script/lua_tables.h"

#include <algorithm>
#include <array>
#include <bit>
#include <climits>
#include <cmath>

#include "script/lua_errors.h"
#include "script/lua_layout.h"
#include "script/meter.h"
#include "script/read_only.h"

namespace kvorum::script::layout {
namespace {

constexpr size_t kTableBitsMax = 26;
constexpr uint64_t kStepsPerNewKey = 4;
constexpr uint64_t kArraySlotsPerStep = 4;
constexpr uint64_t kNodesPerStep = 2;

// All tables without nodes share this one.
constinit thread_local Node* shared_node = nullptr;

bool is_nil(const Value& value) {
  return value.type == LUA_TNIL;
}

Value number_value(double number) {
  return {{.number = number}, LUA_TNUMBER};
}

size_t node_count(const Table& table) {
  return size_t{1} << table.node_bits;
}

size_t array_count(const Table& table) {
  return static_cast<size_t>(table.array_size);
}

// The key as a position in an array, from 1. 0 if it cannot be one.
size_t position_of(const Value& key) {
  if (key.type != LUA_TNUMBER || !(key.number >= 1 && key.number <= 1 << kTableBitsMax)) return 0;
  const auto whole = static_cast<int>(key.number);
  return whole == key.number ? static_cast<size_t>(whole) : 0;
}

inline Node* first_node(const Table& table, const Value& key) {
  const auto mask = static_cast<uint32_t>(node_count(table) - 1);
  if (key.type == LUA_TSTRING)
    return table.nodes + (static_cast<String*>(key.pointer)->hash & mask);
  if (key.type == LUA_TBOOLEAN) return table.nodes + (static_cast<uint32_t>(key.boolean) & mask);
  uint64_t bits = 0;
  if (key.type != LUA_TNUMBER) {
    bits = reinterpret_cast<uintptr_t>(key.pointer);
  } else if (key.number != 0) {
    bits = std::bit_cast<uint64_t>(key.number);
    bits += bits >> 32;
  }
  return table.nodes + static_cast<uint32_t>(bits) % (mask | 1);
}

inline bool same_key(const Value& stored, const Value& key) {
  if (stored.type != key.type) return false;
  if (key.type == LUA_TNUMBER) return stored.number == key.number;
  return key.type == LUA_TBOOLEAN ? stored.boolean == key.boolean : stored.pointer == key.pointer;
}

// Null if the key has no slot.
inline Value* find_slot(Meter& meter, const Table& table, const Value& key) {
  meter.charge(1);
  meter.touch(&table);
  if (const size_t index = position_of(key) - 1; index < array_count(table)) {
    meter.touch(table.array + index);
    return table.array + index;
  }
  if (is_nil(key)) return nullptr;
  for (Node* node = first_node(table, key); node != nullptr; node = node->next) {
    meter.touch(node);
    if (same_key(node->key, key)) return &node->value;
    meter.charge(1);
  }
  return nullptr;
}

inline const Value* find_value(Meter& meter, const Table& table, const Value& key) {
  const Value* slot = find_slot(meter, table, key);
  return slot != nullptr ? slot : &luaO_nilobject_;
}

Node* take_free_node(Table& table) {
  while (table.free_end > table.nodes) {
    if (is_nil((--table.free_end)->key)) return table.free_end;
  }
  return nullptr;
}

// For a key that has no slot. Null if the table is full.
Value* add_node(Meter& meter, Thread* thread, Table& table, const Value& key) {
  meter.charge(kStepsPerNewKey);
  Node* node = first_node(table, key);
  meter.touch(node);
  if (!is_nil(node->value) || node == shared_node) {
    Node* const free = take_free_node(table);
    if (free == nullptr) return nullptr;
    if (node->key.type == LUA_TSTRING) meter.touch(node->key.pointer);
    Node* before = first_node(table, node->key);
    if (before == node) {
      free->next = node->next;
      node->next = free;
      node = free;
    } else {
      // The node belongs to another chain, so it has to move.
      for (meter.touch(before); before->next != node; meter.touch(before)) {
        meter.charge(1);
        before = before->next;
      }
      before->next = free;
      *free = *node;
      node->next = nullptr;
      node->value.type = LUA_TNIL;
    }
  }
  node->key = key;
  if (key.type >= LUA_TSTRING && (table.marked & kBlack) != 0 &&
      (static_cast<Object*>(key.pointer)->marked & kWhites) != 0) {
    luaC_barrierback(thread, &table);
  }
  return &node->value;
}

struct TableSizes {
  size_t array = 0;
  size_t nodes = 0;
};

// The array gets the largest power of two of which more than half would be used.
TableSizes sizes_with(Meter& meter, const Table& table, const Value& new_key) {
  meter.charge(array_count(table) / kArraySlotsPerStep + node_count(table));
  std::array<uint32_t, kTableBitsMax + 1> by_bits{};
  size_t keys = 0;
  size_t positions = 0;
  const auto count = [&](size_t position) {
    ++keys;
    if (position == 0) return;
    ++positions;
    ++by_bits[static_cast<size_t>(std::bit_width(position - 1))];
  };
  for (size_t bits = 0, i = 0; i < array_count(table) && bits <= kTableBitsMax; ++bits) {
    uint32_t used = 0;
    const size_t end = std::min(array_count(table), size_t{1} << bits);
    for (; i < end; ++i) used += is_nil(table.array[i]) ? 0U : 1U;
    by_bits[bits] = used;
    keys = positions += used;
  }
  for (size_t i = 0; i < node_count(table); ++i) {
    if (!is_nil(table.nodes[i].value)) count(position_of(table.nodes[i].key));
  }
  count(position_of(new_key));
  TableSizes sizes{0, keys};
  size_t covered = 0;
  for (size_t bits = 0; covered < positions; ++bits) {
    covered += by_bits[bits];
    const size_t size = size_t{1} << bits;
    if (by_bits[bits] > 0 && covered > size / 2) sizes = {size, keys - covered};
  }
  return sizes;
}

template <class Slot>
Slot* resize_slots(Thread* thread, Slot* slots, size_t old_count, size_t count) {
  return static_cast<Slot*>(
      luaM_realloc_(thread, slots, old_count * sizeof(Slot), count * sizeof(Slot)));
}

void set_empty_nodes(Thread* thread, Table& table, size_t count) {
  if (count > size_t{1} << kTableBitsMax) unwind_and_raise(thread, "table overflow");
  if (count > 0) count = std::bit_ceil(count);
  table.nodes = count == 0 ? shared_node : resize_slots<Node>(thread, nullptr, 0, count);
  table.node_bits = static_cast<uint8_t>(count == 0 ? 0 : std::countr_zero(count));
  table.free_end = table.nodes + count;
  std::fill_n(table.nodes, count, Node{});
}

// For a key that has no slot. Null if the table is full.
Value* add_slot(Meter& meter, Thread* thread, Table& table, const Value& key) {
  const size_t index = position_of(key) - 1;
  return index < array_count(table) ? table.array + index : add_node(meter, thread, table, key);
}

void rehash(Meter& meter, Thread* thread, Table& table, const Value& new_key) {
  constexpr uint64_t kStepsPerRehash = 8;
  meter.charge(kStepsPerRehash);
  const TableSizes sizes = sizes_with(meter, table, new_key);
  const Table old = table;
  const size_t old_size = array_count(old);
  if (sizes.array > old_size) {
    table.array = resize_slots(thread, table.array, old_size, sizes.array);
    std::fill(table.array + old_size, table.array + sizes.array, Value{});
  }
  set_empty_nodes(thread, table, sizes.nodes);
  table.array_size = static_cast<int>(sizes.array);
  if (sizes.array < old_size) {
    for (size_t i = sizes.array; i < old_size; ++i) {
      if (is_nil(table.array[i])) continue;
      *add_node(meter, thread, table, number_value(static_cast<double>(i + 1))) = table.array[i];
    }
    table.array = resize_slots(thread, table.array, old_size, sizes.array);
  }
  if (old.nodes == shared_node) return;
  for (size_t i = node_count(old); i-- > 0;) {
    const Node& node = old.nodes[i];
    if (is_nil(node.value)) continue;
    if (node.key.type == LUA_TSTRING) meter.touch(node.key.pointer);
    *add_slot(meter, thread, table, node.key) = node.value;
  }
  resize_slots(thread, old.nodes, node_count(old), 0);
}

Value* slot_to_write(Meter& meter, Thread* thread, Table& table, const Value& key) {
  require_writable(thread, table);
  Value* slot = find_slot(meter, table, key);
  if (slot != nullptr && !is_nil(*slot)) return slot;
  if (meter.empty_prefix.table == &table) meter.empty_prefix = {};
  if (slot != nullptr) return slot;
  if (is_nil(key)) unwind_and_raise(thread, "table index is nil");
  if (key.type == LUA_TNUMBER && std::isnan(key.number)) {
    unwind_and_raise(thread, "table index is NaN");
  }
  slot = add_node(meter, thread, table, key);
  if (slot != nullptr) return slot;
  rehash(meter, thread, table, key);
  return add_slot(meter, thread, table, key);
}

// Slots are numbered through the array, and then through the nodes.
size_t slot_after(Meter& meter, Thread* thread, const Table& table, const Value& key) {
  if (const size_t position = position_of(key); position - 1 < array_count(table)) return position;
  for (const Node* node = first_node(table, key); node != nullptr; node = node->next) {
    meter.touch(node);
    const bool was_key =
        node->key.type == kDeadKey && key.type >= LUA_TSTRING && node->key.pointer == key.pointer;
    if (was_key || same_key(node->key, key)) {
      return array_count(table) + static_cast<size_t>(node - table.nodes) + 1;
    }
    meter.charge(1);
  }
  unwind_and_raise(thread, "invalid key to 'next'");
}

// The number of slots if there is none.
size_t next_used_slot(Meter& meter, const Table& table, size_t from) {
  const size_t array = array_count(table);
  size_t slot = from;
  while (slot < array && is_nil(table.array[slot])) ++slot;
  meter.charge((slot - from) / kArraySlotsPerStep);
  if (slot < array) return slot;
  from = slot;
  while (slot - array < node_count(table) && is_nil(table.nodes[slot - array].value)) ++slot;
  meter.charge((slot - from) / kNodesPerStep);
  return slot;
}

// Finds an integer key beyond the array that is followed by nil.
int length_with_nodes(Meter& meter, const Table& table) {
  const auto has = [&](uint64_t key) {
    meter.charge(1);
    return !is_nil(*find_value(meter, table, number_value(static_cast<double>(key))));
  };
  uint64_t present = array_count(table);
  uint64_t absent = present + 1;
  while (has(absent)) {
    present = absent;
    absent *= 2;
    if (absent <= INT_MAX - 2) continue;
    for (present = 0; has(present + 1);) ++present;
    return static_cast<int>(present);
  }
  while (absent - present > 1) {
    const uint64_t middle = (present + absent) / 2;
    (has(middle) ? present : absent) = middle;
  }
  return static_cast<int>(present);
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming)
extern "C" {

const Value* kvorum_lua_luaH_get(Table* table, const Value* key) {
  Meter& meter = current_meter();
  return meter.cost_model().thorough ? find_value(meter, *table, *key) : luaH_get(table, key);
}

const Value* kvorum_lua_luaH_getnum(Table* table, int key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_getnum(table, key);
  return find_value(meter, *table, number_value(key));
}

// For metamethods, of which one instruction can follow a hundred.
const Value* kvorum_lua_luaH_getstr(Table* table, String* key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_getstr(table, key);
  meter.charge(1);
  return find_value(meter, *table, {{.pointer = key}, LUA_TSTRING});
}

Value* kvorum_lua_luaH_set(Thread* thread, Table* table, const Value* key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_set(thread, table, key);
  meter.charge(1);
  table->absent_metamethods = 0;
  return slot_to_write(meter, thread, *table, *key);
}

Value* kvorum_lua_luaH_setnum(Thread* thread, Table* table, int key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_setnum(thread, table, key);
  return slot_to_write(meter, thread, *table, number_value(key));
}

Value* kvorum_lua_luaH_setstr(Thread* thread, Table* table, String* key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_setstr(thread, table, key);
  return slot_to_write(meter, thread, *table, {{.pointer = key}, LUA_TSTRING});
}

// Scripts empty a table by asking for its first key again and again. That is quadratic in Lua, but
// here the search continues where the last one ended.
int kvorum_lua_luaH_next(Thread* thread, Table* table, Value* key) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_next(thread, table, key);
  meter.touch(table);
  size_t slot = 0;
  if (is_nil(*key)) {
    const bool known = meter.empty_prefix.table == table;
    slot = next_used_slot(meter, *table, known ? meter.empty_prefix.slot : 0);
    if (slot > 0) meter.empty_prefix = {table, slot};
  } else {
    if (key->type == LUA_TSTRING) meter.touch(key->pointer);
    slot = next_used_slot(meter, *table, slot_after(meter, thread, *table, *key));
  }
  if (slot < array_count(*table)) {
    key[0] = number_value(static_cast<double>(slot + 1));
    key[1] = table->array[slot];
    return 1;
  }
  slot -= array_count(*table);
  if (slot >= node_count(*table)) return 0;
  key[0] = table->nodes[slot].key;
  key[1] = table->nodes[slot].value;
  return 1;
}

int kvorum_lua_luaH_getn(Table* table) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaH_getn(table);
  meter.touch(table);
  const size_t size = array_count(*table);
  if (size > 0 && is_nil(table->array[size - 1])) {
    meter.charge(static_cast<uint64_t>(std::bit_width(size)) / 2);
    return luaH_getn(table);
  }
  return table->nodes == shared_node ? table->array_size : length_with_nodes(meter, *table);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming)

}  // namespace kvorum::script::layout

namespace kvorum::script {

void prepare_tables(lua_State* lua) {
  lua_newtable(lua);
  layout::shared_node = static_cast<const layout::Table*>(lua_topointer(lua, -1))->nodes;
  lua_pop(lua, 1);
}

}  // namespace kvorum::script
