// Counts the work of next() and pairs(). To find one more field, Lua may have to skip millions of
// empty slots, for example in a loop that removes `next(t)` until the table is empty. Lua's public
// functions don't tell how many, so the linker puts a wrapper around an internal one.

#include <cstddef>
#include <cstdint>
#include <lua5.1/lua.hpp>
#include <optional>

#include "script/arena.hpp"

namespace holdfast::script {

// These have the layout of TValue, Node and Table in lobject.h of Lua 5.1.
struct LuaValue {
  double value;
  int type;
};
struct LuaNode {
  LuaValue value;
  LuaValue key;
  LuaNode* next;
};
struct LuaTable {
  void* next;
  std::uint8_t type, marked, flags, log2_of_nodes;
  LuaTable* metatable;
  LuaValue* array;
  LuaNode* nodes;
  LuaNode* last_free;
  void* gray_list;
  unsigned array_size;

  std::size_t node_count() const { return std::size_t{1} << log2_of_nodes; }
};
static_assert(LUA_VERSION_NUM == 501);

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

}  // namespace

extern "C" int __wrap_luaH_next(lua_State* lua, LuaTable* table, LuaValue* key) {
  constexpr std::size_t kFewSlots = 256;
  const std::size_t slots = table->array_size + table->node_count();
  const auto from = slots <= kFewSlots ? std::nullopt : slot_of(*table, *key);
  const int found = __real_luaH_next(lua, table, key);
  const std::size_t to = from && found != 0 ? slot_of(*table, *key).value_or(slots) : slots;
  Arena::get().charge_inner_work(1 + (to - from.value_or(to)) / 8);
  return found;
}

}  // namespace holdfast::script
