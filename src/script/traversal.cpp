// Counts the work of next() and pairs(). To find one more field, Lua may have to skip millions of
// empty slots, for example in a loop that removes `next(t)` until the table is empty. Lua's public
// functions don't tell how many, so the linker puts a wrapper around an internal one.

#include <cstddef>
#include <cstdint>
#include <lua5.1/lua.hpp>
#include <optional>

#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/internals.hpp"

namespace holdfast::script {

extern "C" const LuaValue* luaH_get(const LuaTable* table, const LuaValue* key);
extern "C" int __real_luaH_next(lua_State* lua, LuaTable* table, LuaValue* key);

namespace {

// The position of a key in the order of next(); nullopt if the collector has removed the key.
std::optional<std::size_t> slot_of(const LuaTable& table, const LuaValue& key) {
  if (key.type == LUA_TNIL) return 0;
  const auto address = [](const void* pointer) {
    return reinterpret_cast<std::uintptr_t>(pointer);
  };
  const std::uintptr_t value = address(luaH_get(&table, &key));
  const std::size_t index = (value - address(table.array)) / sizeof(LuaValue);
  if (index < table.array_size) return index;
  const std::size_t node = (value - address(table.nodes)) / sizeof(LuaNode);
  return node < table.node_count() ? std::optional(table.array_size + node) : std::nullopt;
}

// As Lua's own function: writes the next key and its value to `key` and the place behind it.
// Unlike a wrapper, it knows how many slots it skips without looking up the keys again.
int find_next(lua_State* lua, LuaTable& table, LuaValue* key) {
  Arena& arena = Arena::get();
  const std::optional<std::size_t> previous = slot_of(table, *key);
  if (!previous) {
    arena.charge(cost::kNext(0));
    const int found = __real_luaH_next(lua, &table, key);
    // The position of a removed key is not known, so all nodes count. An ordinary loop comes here
    // only after the collector has visited all nodes too.
    arena.charge_hidden_search(cost::kNext(table.node_count()));
    return found;
  }
  const std::size_t from = key->type == LUA_TNIL ? 0 : *previous + 1;
  std::size_t slot = from;
  while (slot < table.array_size && table.array[slot].type == LUA_TNIL) ++slot;
  if (slot < table.array_size) {
    key[0].number = static_cast<double>(slot + 1);
    key[0].type = LUA_TNUMBER;
    key[1] = table.array[slot];
    arena.charge(cost::kNext(slot - from));
    return 1;
  }
  std::size_t node = slot - table.array_size;
  while (node < table.node_count() && table.nodes[node].value.type == LUA_TNIL) ++node;
  arena.charge(cost::kNext(table.array_size + node - from) +
               6 * cost::cache_miss(table.node_count() * sizeof(LuaNode)));
  if (node == table.node_count()) return 0;
  key[0] = table.nodes[node].key;
  key[1] = table.nodes[node].value;
  return 1;
}

}  // namespace

extern "C" int __wrap_luaH_next(lua_State* lua, LuaTable* table, LuaValue* key) {
  if (has_real_cost(Arena::get().rules)) return find_next(lua, *table, key);
  constexpr std::size_t kFewSlots = 256;
  const std::size_t slots = table->array_size + table->node_count();
  const auto from = slots <= kFewSlots ? std::nullopt : slot_of(*table, *key);
  const int found = __real_luaH_next(lua, table, key);
  const std::size_t to = from && found != 0 ? slot_of(*table, *key).value_or(slots) : slots;
  Arena::get().charge_inner_work(1 + (to - from.value_or(to)) / 8);
  return found;
}

}  // namespace holdfast::script
