// Counts the work inside Lua's tables, with wrappers like those of inner_costs.cpp.
//
// Keys with the same hash form a chain. Lua hashes a number by adding its two 32-bit halves, so
// keys such as a * 2^32 + b make long chains and slow lookups. We can't use a better hash, because
// that would change the order of pairs(). So this file reimplements the lookups, in order to charge
// for the length of each chain.

#include <bit>
#include <climits>
#include <cmath>
#include <cstdint>

#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/internals.hpp"

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's option --wrap prescribes the names.

namespace holdfast::script {

extern "C" const LuaValue luaO_nilobject_;

namespace {

bool counts_chains(const LuaTable& table) {
  return table.node_count() > cost::kFreeLinks && counts_searches(Arena::get().rules);
}

bool counts_hidden_chains(const LuaTable& table) {
  return table.node_count() > cost::kFreeLinks && counts_hidden_searches(Arena::get().rules);
}

LuaValue string_key(LuaString* string) {
  LuaValue key{};
  key.string = string;
  key.type = LUA_TSTRING;
  return key;
}

LuaValue number_key(double number) {
  LuaValue key{};
  key.number = number;
  key.type = LUA_TNUMBER;
  return key;
}

// Returns the node at which Lua begins to search for the key. REQUIRES: the key is not nil.
LuaNode* home_of(const LuaTable& table, const LuaValue& key) {
  const auto mask = static_cast<std::uint32_t>(table.node_count() - 1);
  switch (key.type) {
    case LUA_TSTRING:
      return table.nodes + (key.string->hash & mask);
    case LUA_TBOOLEAN:
      return table.nodes + (static_cast<std::uint32_t>(key.boolean) & mask);
    case LUA_TNUMBER: {
      const auto bits = key.number == 0 ? 0 : std::bit_cast<std::uint64_t>(key.number);
      return table.nodes + static_cast<std::uint32_t>(bits + (bits >> 32)) % (mask | 1);
    }
    default:
      return table.nodes +
             static_cast<std::uint32_t>(std::bit_cast<std::uintptr_t>(key.table)) % (mask | 1);
  }
}

bool is_same_key(const LuaValue& one, const LuaValue& other) {
  if (one.type != other.type) return false;
  if (one.type == LUA_TNUMBER) return one.number == other.number;
  return one.type == LUA_TBOOLEAN ? one.boolean == other.boolean : one.table == other.table;
}

// Returns the value of `key`, or null if the table lacks the key. Charges for `searches` such
// lookups, so that a caller can estimate the cost of many lookups from one sample.
[[gnu::always_inline]] inline LuaValue* search_table(const LuaTable& table, const LuaValue& key,
                                                     std::size_t searches = 1) {
  if (key.type == LUA_TNIL) return nullptr;
  if (key.type == LUA_TNUMBER) {
    // NaN is never a key. Return before the search, whose cost would differ between replicas: the
    // bits of a NaN, and thus its hash, depend on the processor.
    if (std::isnan(key.number)) return nullptr;
    if (key.number >= 1 && key.number <= table.array_size) {
      const auto index = static_cast<unsigned>(key.number);
      if (index == key.number) return table.array + (index - 1);
    }
  }
  LuaNode* node = home_of(table, key);
  std::size_t links = 0;
  for (; node != nullptr && !is_same_key(key, node->key); node = node->next) ++links;
  if (links > cost::kFreeLinks) [[unlikely]] {
    const std::int64_t miss = cost::cache_miss(table.node_count() * sizeof(LuaNode));
    const auto factor = static_cast<std::size_t>(std::min<std::int64_t>(1 + miss / 2, 6));
    Arena::get().charge(cost::kChain(factor * searches * (links - cost::kFreeLinks)));
  }
  return node == nullptr ? nullptr : &node->value;
}

[[gnu::noinline]] const LuaValue* value_or_nil(const LuaTable& table, const LuaValue& key) {
  const LuaValue* const value = search_table(table, key);
  return value == nullptr ? &luaO_nilobject_ : value;
}

// Charges for a rehash, in which Lua looks up every key. Older rules estimate the cost from a
// sample, which other keys can fill.
void charge_moved_keys(const LuaTable& table) {
  const std::size_t stride = counts_hidden_chains(table) ? 1 : 17;
  for (std::size_t at = 0; at < table.node_count(); at += stride) {
    if (table.nodes[at].value.type != LUA_TNIL) search_table(table, table.nodes[at].key, stride);
  }
}

// If a key of another chain has taken the node of a new key, Lua walks that chain to move it away.
void charge_displaced_key(const LuaTable& table, const LuaValue& key) {
  const bool is_valid =
      key.type != LUA_TNIL && (key.type != LUA_TNUMBER || !std::isnan(key.number));
  if (!is_valid) return;
  const LuaNode& home = *home_of(table, key);
  if (home.value.type != LUA_TNIL) search_table(table, home.key);
}

// Charges for the lookups of `#t` if the sequence may continue in the table's hash part. Lua
// doubles an index until it finds nil, and then bisects. If the index overflows, Lua scans linearly
// from 1.
void charge_search_for_end(const LuaTable& table, std::size_t length) {
  std::uint64_t index = std::uint64_t{table.array_size} + 1;
  for (; index <= INT_MAX; index *= 2) {
    const LuaValue* const value = search_table(table, number_key(static_cast<double>(index)), 3);
    if (value == nullptr || value->type == LUA_TNIL) return;
  }
  Arena::get().charge(cost::kLength(length));
}

// Calls insert(), and charges for the rehash if the new key causes one.
template <class Insert>
LuaValue* insert_key(const LuaTable& table, const LuaValue& key, const Insert& insert) {
  if (counts_chains(table)) {
    const std::int64_t before = Arena::get().steps_used();
    if (LuaValue* const slot = search_table(table, key)) return slot;
    // Charge the lookup a second time, because insert() repeats it.
    Arena::get().charge(Arena::get().steps_used() - before);
  }
  if (counts_hidden_chains(table)) charge_displaced_key(table, key);
  const LuaNode* const nodes = table.nodes;
  const unsigned array_size = table.array_size;
  LuaValue* const slot = insert();
  if (table.nodes == nodes && table.array_size == array_size) [[likely]] {
    return slot;
  }
  const std::int64_t node =
      cost::kRehashedNode + cost::cache_miss(table.node_count() * sizeof(LuaNode)) / 2;
  const cost::Rate array =
      table.array_size == array_size ? cost::kCountedArray : cost::kRehashedArray;
  Arena::get().charge_real(array(table.array_size) +
                           node * static_cast<std::int64_t>(table.node_count()));
  if (counts_chains(table)) charge_moved_keys(table);
  return slot;
}

}  // namespace

extern "C" {

const LuaValue* __real_luaH_get(LuaTable* table, const LuaValue* key);
const LuaValue* __wrap_luaH_get(LuaTable* table, const LuaValue* key) {
  if (key->type == LUA_TSTRING) {  // the fast path, which most lookups take
    const LuaNode* node = table->nodes + (key->string->hash & (table->node_count() - 1));
    for (std::size_t links = 0; links < cost::kFreeLinks; ++links) {
      if (node->key.type == LUA_TSTRING && node->key.string == key->string) return &node->value;
      node = node->next;
      if (node == nullptr) return &luaO_nilobject_;
    }
  }
  return counts_chains(*table) ? value_or_nil(*table, *key) : __real_luaH_get(table, key);
}

// Lua calls this from another file only to look for a metamethod.
const LuaValue* __real_luaH_getstr(LuaTable* table, LuaString* key);
const LuaValue* __wrap_luaH_getstr(LuaTable* table, LuaString* key) {
  if (counts_hidden_chains(*table)) return value_or_nil(*table, string_key(key));
  return __real_luaH_getstr(table, key);
}

// The compiler calls this for each name and string, with the table that also has its numbers.
LuaValue* __real_luaH_setstr(lua_State* lua, LuaTable* table, LuaString* key);
LuaValue* __wrap_luaH_setstr(lua_State* lua, LuaTable* table, LuaString* key) {
  const auto insert = [&] { return __real_luaH_setstr(lua, table, key); };
  return counts_hidden_chains(*table) ? insert_key(*table, string_key(key), insert) : insert();
}

const LuaValue* __real_luaH_getnum(LuaTable* table, int key);
const LuaValue* __wrap_luaH_getnum(LuaTable* table, int key) {
  const bool is_in_array = static_cast<unsigned>(key) - 1 < table->array_size;
  Arena::get().charge_real(is_in_array ? cost::kElementRead : 3 * cost::kElementRead);
  if (!is_in_array && counts_chains(*table)) return value_or_nil(*table, number_key(key));
  return __real_luaH_getnum(table, key);
}

LuaValue* __real_luaH_setnum(lua_State* lua, LuaTable* table, int key);
LuaValue* __wrap_luaH_setnum(lua_State* lua, LuaTable* table, int key) {
  const bool is_in_array = static_cast<unsigned>(key) - 1 < table->array_size;
  Arena::get().charge_real(is_in_array ? cost::kElementWrite : 3 * cost::kElementWrite);
  return insert_key(*table, number_key(key), [&] { return __real_luaH_setnum(lua, table, key); });
}

LuaValue* __real_luaH_set(lua_State* lua, LuaTable* table, const LuaValue* key);
LuaValue* __wrap_luaH_set(lua_State* lua, LuaTable* table, const LuaValue* key) {
  Arena::get().charge_real(cost::kElementWrite);
  table->flags = 0;  // invalidates Lua's cache of absent metamethods
  return insert_key(*table, *key, [&] { return __real_luaH_set(lua, table, key); });
}

int __real_luaH_getn(LuaTable* table);
int __wrap_luaH_getn(LuaTable* table) {
  const int length = __real_luaH_getn(table);
  const auto size = static_cast<unsigned>(length);
  // Estimate the steps of Lua's binary search for the length. There are none if the array part is
  // exactly full. Steps in the hash part count more than those in the array, because each hashes an
  // index.
  const std::size_t steps = size == table->array_size  ? 0
                            : size < table->array_size ? std::bit_width(table->array_size)
                                                       : 12 * std::bit_width(size);
  Arena::get().charge_real(cost::kLength(steps));
  if (size >= table->array_size && counts_chains(*table)) charge_search_for_end(*table, size);
  return length;
}

}  // extern "C"

}  // namespace holdfast::script

// NOLINTEND(bugprone-reserved-identifier)
