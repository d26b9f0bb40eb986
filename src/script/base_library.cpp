// Replacements for functions of Lua's own libraries: so that tables can be read-only, that nothing
// differs between replicas, and that all work is counted.

#include <algorithm>
#include <bit>
#include <cmath>
#include <lua5.1/lua.hpp>

#include "script/arena.hpp"
#include "script/guard.hpp"
#include "script/instructions.hpp"
#include "script/interpreter.hpp"
#include "script/libc.hpp"
#include "script/libraries.hpp"
#include "script/run.hpp"

namespace holdfast::script {

namespace {

constexpr const char* kReadOnly = "Attempt to modify a readonly table";

int refuse_write(lua_State* lua) {
  return luaL_error(lua, kReadOnly);
}

// Pushes the table behind the read-only view at `index`, if it is one.
bool push_protected(lua_State* lua, int index) {
  if (!lua_istable(lua, index) || lua_getmetatable(lua, index) == 0) return false;
  lua_pushliteral(lua, "__newindex");
  lua_rawget(lua, -2);
  const bool is_view = lua_tocfunction(lua, -1) == refuse_write;
  lua_pop(lua, 1);
  if (is_view) lua_getfield(lua, -1, "__index");
  lua_remove(lua, is_view ? -2 : -1);
  return is_view;
}

// Calls the original function, which is the upvalue of the running one.
int call_original(lua_State* lua) {
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// For functions that change a table without asking its metatable.
int write_unprotected(lua_State* lua) {
  if (push_protected(lua, 1)) {
    lua_pushstring(lua, kReadOnly);
    return lua_error(lua);
  }
  return call_original(lua);
}

// For functions that read a table without its metatable.
int read_protected(lua_State* lua) {
  if (push_protected(lua, 1)) lua_replace(lua, 1);
  return call_original(lua);
}

int pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  if (!push_protected(lua, 1)) lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// As in Redis, an error that redis.call() raised is returned as its text.
int pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool done = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
  if (!done && lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    lua_remove(lua, lua_isstring(lua, -1) != 0 ? -2 : -1);
  }
  lua_pushboolean(lua, done ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int load_string(lua_State* lua) {
  std::size_t size = 0;
  const char* const source = luaL_checklstring(lua, 1, &size);
  const char* const name = luaL_optstring(lua, 2, source);
  Arena::get().charge_inner_work(size);
  if (load_source(lua, {source, size}, name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// Calls the function in argument 1 for pieces of the source until it returns nil or "".
int load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 2);
  luaL_Buffer source;
  luaL_buffinit(lua, &source);
  for (;;) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1) || (lua_isstring(lua, -1) && lua_objlen(lua, -1) == 0)) break;
    if (lua_isstring(lua, -1) == 0) return luaL_error(lua, "reader function must return a string");
    luaL_addvalue(&source);
  }
  lua_pop(lua, 1);
  luaL_pushresult(&source);
  lua_replace(lua, 1);
  if (lua_isnil(lua, 2)) {
    lua_pushliteral(lua, "=(load)");
    lua_replace(lua, 2);
  }
  return load_string(lua);
}

int random(lua_State* lua) {
  const double r = Arena::get().run->random.next();
  const int args = lua_gettop(lua);
  if (args == 0) {
    lua_pushnumber(lua, r);
    return 1;
  }
  if (args > 2) return luaL_error(lua, "wrong number of arguments");
  const int low = args == 1 ? 1 : luaL_checkint(lua, 1);
  const int high = luaL_checkint(lua, args);
  luaL_argcheck(lua, low <= high, args, "interval is empty");
  lua_pushnumber(lua, std::floor(r * (static_cast<double>(high) - low + 1)) + low);
  return 1;
}

int randomseed(lua_State* lua) {
  Arena::get().run->random.seed(static_cast<std::uint32_t>(luaL_checkint(lua, 1)));
  return 0;
}

// In Lua's own functions of two numbers, the compiler decides which argument is checked first, and
// so which one an error names. These two check the second one first, as on x86-64.
template <double (*kFunction)(double, double)>
int apply_to_two_numbers(lua_State* lua) {
  const double second = luaL_checknumber(lua, 2);
  lua_pushnumber(lua, kFunction(luaL_checknumber(lua, 1), second));
  return 1;
}

int scale_by_power_of_two(lua_State* lua) {
  const int exponent = luaL_checkint(lua, 2);
  lua_pushnumber(lua, std::ldexp(luaL_checknumber(lua, 1), exponent));
  return 1;
}

void charge_elements(lua_State* lua, lua_Integer from) {
  const auto size = static_cast<lua_Integer>(lua_objlen(lua, 1));
  if (size > from) Arena::get().charge_older(size - from);
}

// table.insert() and table.remove() with a position move all elements behind it.
int move_elements(lua_State* lua) {
  const bool has_position = lua_gettop(lua) == luaL_checkint(lua, lua_upvalueindex(2));
  if (has_position && lua_istable(lua, 1))
    charge_elements(lua, static_cast<int>(lua_tointeger(lua, 2)));
  return call_original(lua);
}

int concat(lua_State* lua) {
  const std::int64_t first = static_cast<int>(lua_tointeger(lua, 3));
  const std::int64_t last = static_cast<int>(lua_tointeger(lua, 4));
  // The range may lie outside the sequence. A far end mostly stops early, at a missing element.
  const std::int64_t elements_max = std::int64_t{lua_gc(lua, LUA_GCCOUNT, 0)} * 1024 / 16;
  Arena::get().charge_inner_work(
      static_cast<std::size_t>(std::clamp<std::int64_t>(last - first, 0, elements_max)));
  if (lua_istable(lua, 1)) charge_elements(lua, 0);
  return call_original(lua);
}

int sort(lua_State* lua) {
  if (lua_istable(lua, 1)) {
    const std::size_t size = lua_objlen(lua, 1);
    Arena::get().charge_older(static_cast<std::int64_t>(size) * std::bit_width(size));
  }
  return call_original(lua);
}

// In Lua's own unpack(), the number of results can overflow (CVE-2025-46817).
void check_unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::int64_t first = luaL_optint(lua, 2, 1);
  const std::int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - first >= LUAI_MAXCSTACK) luaL_error(lua, "too many results to unpack");
}

// In LuaBitOp, the lowest integer as the number of digits overflows a buffer (CVE-2024-31449).
void check_tohex(lua_State* lua) {
  if (lua_isnumber(lua, 2) == 0) return;
  constexpr double kToInteger = 6755399441055744.0;  // 2^52 + 2^51; LuaBitOp converts in this way
  const auto bits = std::bit_cast<std::uint64_t>(lua_tonumber(lua, 2) + kToInteger);
  if (static_cast<std::int32_t>(bits) != INT32_MIN) return;
  lua_pushinteger(lua, -8);
  lua_replace(lua, 2);
}

// A collection visits all memory. With extreme settings, each allocation would start one, so the
// settings stay as they are.
void check_collectgarbage(lua_State* lua) {
  constexpr std::size_t kStepsPerKib = 16;
  constexpr int kDefaultSetting = 200;
  const std::string_view option = luaL_optstring(lua, 1, "collect");
  if (option == "count" || Arena::get().rules == Rules::kInstructions) return;
  const auto kib = static_cast<std::size_t>(lua_gc(lua, LUA_GCCOUNT, 0));
  Arena::get().charge_inner_work(kStepsPerKib * kib);
  if (!option.starts_with("set")) return;
  lua_settop(lua, 1);
  lua_pushinteger(lua, kDefaultSetting);
}

// A coroutine counts its own instructions, and the last ones before it ends are not charged.
int create_coroutine(lua_State* lua) {
  Arena::get().charge_older(kStepsPerCharge);
  return call_original(lua);
}

// The processor time as os.clock() tells it, counted instead of measured.
int clock(lua_State* lua) {
  const Arena& arena = Arena::get();
  const double steps_per_second = has_real_cost(arena.rules) ? 1e9 : 200e6;
  lua_pushnumber(lua, static_cast<double>(arena.steps_used()) / steps_per_second);
  return 1;
}

int refuse_field(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

// Replaces a function of the table on top of the stack by one that has it as an upvalue.
void wrap(lua_State* lua, const char* name, lua_CFunction function) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, function, 1);
  lua_setfield(lua, -2, name);
}

void wrap_moving(lua_State* lua, const char* name, int args_with_position) {
  lua_getfield(lua, -1, name);
  lua_pushinteger(lua, args_with_position);
  lua_pushcclosure(lua, move_elements, 2);
  lua_setfield(lua, -2, name);
}

}  // namespace

void add_base_functions(lua_State* lua) {
  for (const char* name : {"dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  constexpr luaL_Reg kFunctions[] = {
      {"pcall", pcall}, {"load", load}, {"loadstring", load_string}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
  wrap(lua, "setmetatable", write_unprotected);
  wrap(lua, "rawset", write_unprotected);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, pairs, 1);
  lua_setfield(lua, -2, "pairs");
  wrap(lua, "next", read_protected);
  wrap(lua, "rawget", read_protected);
  guard(lua, "unpack", [](lua_State* caller) { check_unpack(caller); });
  guard(lua, "collectgarbage", [](lua_State* caller) { check_collectgarbage(caller); });
}

void add_bit_functions(lua_State* lua) {
  guard(lua, "tohex", [](lua_State* caller) { check_tohex(caller); });
}

void add_math_functions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"random", random}, {"randomseed", randomseed}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
  constexpr luaL_Reg kExchanged[] = {{"atan2", apply_to_two_numbers<holdfast_script_atan2>},
                                     {"fmod", apply_to_two_numbers<holdfast_script_fmod>},
                                     {"pow", apply_to_two_numbers<holdfast_script_pow>},
                                     {"ldexp", scale_by_power_of_two}};
  for (const auto& [name, function] : kExchanged) {
    lua_getfield(lua, -1, name);
    exchange_function(lua, function);
    lua_pop(lua, 1);
  }
}

void add_table_functions(lua_State* lua) {
  wrap_moving(lua, "insert", 3);
  wrap_moving(lua, "remove", 2);
  wrap(lua, "concat", concat);
  wrap(lua, "sort", sort);
  guard(lua, "foreachi",
        [](lua_State* caller) { Arena::get().charge_inner_work(lua_objlen(caller, 1)); });
}

void add_coroutine_functions(lua_State* lua) {
  wrap(lua, "create", create_coroutine);
  wrap(lua, "wrap", create_coroutine);
}

void add_os_functions(lua_State* lua) {
  lua_pushcfunction(lua, clock);
  lua_setfield(lua, -2, "clock");
}

void protect_table(lua_State* lua) {
  lua_newtable(lua);
  lua_createtable(lua, 0, 3);
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__metatable");  // what getmetatable() returns
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_write);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, -2);
  lua_replace(lua, -2);
}

void refuse_missing_fields(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, refuse_field);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

}  // namespace holdfast::script
