// The extra costs of Lua's library functions under Rules::kRealCost, beyond the call itself and the
// work that inner_costs.cpp and libc.cpp count.

#include <array>
#include <lua5.1/lua.hpp>
#include <utility>

#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/guard.hpp"
#include "script/libraries.hpp"

namespace holdfast::script {

namespace {

// The quantity to which a function's cost::Rate is applied.
enum class Unit : std::uint8_t { kArguments, kResults, kBytesOfFirstArgument, kBytesOfResult };

struct FunctionCost {
  const char* library;  // null for a global function
  const char* name;
  cost::Rate rate;
  Unit unit = Unit::kArguments;
};

constexpr auto kFunctionCosts = std::to_array<FunctionCost>({
    {nullptr, "collectgarbage", {30, 0}},
    {nullptr, "error", {60, 0}},
    {nullptr, "getmetatable", {15, 0}},
    {nullptr, "pairs", {15, 0}},
    {nullptr, "setmetatable", {25, 0}},
    {nullptr, "tonumber", {10, 0}},
    {nullptr, "tostring", {15, 0}},
    {nullptr, "unpack", {15, 0}},
    {"bit", "band", {0, 64 * 3}},
    {"bit", "bor", {0, 64 * 3}},
    {"bit", "bxor", {0, 64 * 3}},
    // Instructions are charged in batches of about 100 (see instructions.cpp). A coroutine's last,
    // incomplete batch is never charged, so these prices include an allowance for it.
    {"coroutine", "create", {150, 0}},
    {"coroutine", "wrap", {150, 0}},
    {"coroutine", "yield", {40, 128}},
    {"math", "max", {0, 64 * 4}},
    {"math", "min", {0, 64 * 4}},
    {"math", "random", {5, 64 * 5}},
    {"string", "byte", {10, 64 * 2}, Unit::kResults},
    {"string", "char", {10, 64 * 5}},
    {"string", "find", {25, 0}},
    {"string", "format", {30, 120}, Unit::kBytesOfResult},
    {"string", "gmatch", {25, 0}},
    {"string", "gsub", {40, 0}},
    {"string", "lower", {15, 85}, Unit::kBytesOfFirstArgument},
    {"string", "match", {25, 0}},
    {"string", "rep", {20, 0}},
    {"string", "reverse", {15, 85}, Unit::kBytesOfFirstArgument},
    {"string", "sub", {12, 0}},
    {"string", "upper", {15, 85}, Unit::kBytesOfFirstArgument},
    {"table", "concat", {40, 0}},
    {"table", "insert", {20, 0}},
    {"table", "remove", {20, 0}},
});

std::size_t bytes_at(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
}

template <std::size_t kIndex>
void add_function_cost(lua_State* lua) {
  static constexpr FunctionCost kCost = kFunctionCosts[kIndex];
  if constexpr (kCost.library == nullptr) {
    lua_pushvalue(lua, -1);
  } else {
    lua_getfield(lua, -1, kCost.library);
    lua_getmetatable(lua, -1);
    lua_getfield(lua, -1, "__index");  // a library is a read-only proxy; get the real table
    lua_replace(lua, -3);
    lua_pop(lua, 1);
  }
  lua_getfield(lua, -1, kCost.name);
  static const lua_CFunction original = lua_tocfunction(lua, -1);
  exchange_function(lua, [](lua_State* caller) {
    Arena& arena = Arena::get();
    if constexpr (kCost.unit == Unit::kArguments) {
      arena.charge(kCost.rate(static_cast<std::size_t>(lua_gettop(caller))));
    } else if constexpr (kCost.unit == Unit::kBytesOfFirstArgument) {
      arena.charge(kCost.rate(bytes_at(caller, 1)));
    }
    // A function that is priced by the size of its result would be free if it raised an error. So
    // the size of its first argument is charged in advance, and refunded on success.
    const auto deposit =
        static_cast<std::int64_t>(kCost.unit == Unit::kBytesOfResult ? bytes_at(caller, 1) : 0);
    if (deposit > 0) arena.charge_search(deposit);
    const int results = original(caller);
    if (deposit > 0) arena.charge_search(-deposit);
    if constexpr (kCost.unit == Unit::kResults) {
      arena.charge(kCost.rate(static_cast<std::size_t>(results)));
    } else if constexpr (kCost.unit == Unit::kBytesOfResult) {
      arena.charge(kCost.rate(bytes_at(caller, -1)));
    }
    return results;
  });
  lua_pop(lua, 2);
}

}  // namespace

void add_function_costs(lua_State* lua) {
  [lua]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
    (add_function_cost<kIndex>(lua), ...);
  }
  (std::make_index_sequence<kFunctionCosts.size()>());
}

}  // namespace holdfast::script
