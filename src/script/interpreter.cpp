#include "script/interpreter.hpp"

#include <array>
#include <clocale>
#include <lua5.1/lua.hpp>
#include <utility>

#include "base/check.hpp"
#include "script/costs.hpp"
#include "script/instructions.hpp"
#include "script/libraries.hpp"

extern "C" {
#include <lua5.1/lua-bitop.h>
#include <lua5.1/lua-cjson.h>
}

namespace holdfast::script {

namespace {

std::mutex& arena_mutex() {
  static std::mutex mutex;
  return mutex;
}

void* allocate_for_lua(void* /*user_data*/, void* block, std::size_t old_bytes,
                       std::size_t new_bytes) {
  Arena& arena = Arena::get();
  if (block == nullptr) return new_bytes == 0 ? nullptr : arena.allocate(new_bytes);
  if (new_bytes != 0) return arena.resize(block, old_bytes, new_bytes);
  arena.release(block, old_bytes);
  return nullptr;
}

void open_library(lua_State* lua, lua_CFunction open, const char* name) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// Completes one of the libraries that scripts see as read-only globals. REQUIRES: the table of the
// globals is on top of the stack. Creates the library's table if there is none.
void add_library(lua_State* lua, const char* name, void (*add)(lua_State*)) {
  lua_getfield(lua, -1, name);
  if (lua_isnil(lua, -1)) {
    lua_pop(lua, 1);
    lua_newtable(lua);
  }
  if (add != nullptr) add(lua);
  protect_table(lua);
  lua_setfield(lua, -2, name);
}

// Lets strings find their methods in the read-only `string`.
void protect_string_methods(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_getfield(lua, kGlobals, "string");
  lua_setfield(lua, -2, "__index");
  lua_newtable(lua);
  lua_getfield(lua, kGlobals, "string");
  lua_setfield(lua, -2, "__index");
  protect_table(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

int open_libraries(lua_State* lua) {
  open_library(lua, luaopen_base, "");
  open_library(lua, luaopen_table, LUA_TABLIBNAME);
  open_library(lua, luaopen_string, LUA_STRLIBNAME);
  open_library(lua, luaopen_math, LUA_MATHLIBNAME);
  open_library(lua, luaopen_bit, "bit");
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  lua_setglobal(lua, "cjson");
  return 0;
}

// The new interpreter leaves the table of its globals on the stack.
void build_interpreter(Arena& arena, Rules rules) {
  arena.clear();
  arena.rules = rules;
  lua_State* const lua = arena.lua = lua_newstate(allocate_for_lua, nullptr);
  lua_gc(lua, LUA_GCSTOP, 0);
  lua_pushcfunction(lua, open_libraries);
  lua_call(lua, 0, 0);

  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  add_base_functions(lua);
  add_library(lua, "string", add_string_functions);
  add_library(lua, "table", add_table_functions);
  add_library(lua, "math", add_math_functions);
  add_library(lua, "coroutine", add_coroutine_functions);
  add_library(lua, "os", add_os_functions);
  add_library(lua, "bit", add_bit_functions);
  add_library(lua, "cjson", nullptr);
  add_library(lua, "cmsgpack", add_msgpack_functions);
  add_library(lua, "struct", add_struct_functions);
  add_library(lua, "redis", add_redis_functions);
  if (has_real_cost(rules)) add_function_costs(lua);
  lua_getfield(lua, kGlobals, "redis");
  lua_setfield(lua, kGlobals, "server");
  protect_string_methods(lua);
  refuse_missing_fields(lua);

  lua_pushvalue(lua, kGlobals);
  protect_table(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, kGlobals, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
  count_instructions(lua, rules);
  CHECK(lua_gettop(lua) == kGlobals);
}

Arena::Image save_image(Arena& arena) {
  lua_gc(arena.lua, LUA_GCCOLLECT, 0);
  return arena.save();
}

// Notes the text and the place of an error, with which lua_pcall() has called this function.
int note_error(lua_State* lua) {
  Run& run = *Arena::get().run;
  run.text = "ERR ";
  if (lua_istable(lua, 1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, 1);
    const char* const text = lua_tostring(lua, -1);
    run.text = text != nullptr ? text : "ERR unknown error";
  } else if (const char* const text = lua_tostring(lua, 1)) {
    run.text += text;
  } else {
    run.text += lua_isboolean(lua, 1) ? (lua_toboolean(lua, 1) != 0 ? "true" : "false") : "nil";
  }
  lua_Debug caller;
  for (int level = 1; level <= 2 && lua_getstack(lua, level, &caller) != 0; ++level) {
    lua_getinfo(lua, "Sl", &caller);
    run.place = caller.source;
    run.place += ':' + std::to_string(caller.currentline);
    if (*caller.what != 'C') break;
  }
  return 0;
}

}  // namespace

const Arena::Image& empty_interpreter(Rules rules) {
  const auto build = [rules] {
    // Lua compares strings, and reads and writes numbers, by the rules of the locale.
    CHECK(std::string_view(std::setlocale(LC_ALL, nullptr)) == "C");
    const std::scoped_lock lock(arena_mutex());
    build_interpreter(Arena::get(), rules);
    return save_image(Arena::get());
  };
  if (!has_real_cost(rules)) {
    static const Arena::Image older = build();
    return older;
  }
  if (rules == Rules::kRealCost) {
    static const Arena::Image of_redis_72 = build();
    return of_redis_72;
  }
  static const Arena::Image image = build();
  return image;
}

Interpreter::Interpreter(const Arena::Image& image, Rules rules, Run& run, const Limits& limits,
                         const Arena::Excerpt* excerpt)
    : lock_(arena_mutex()), arena_(Arena::get()) {
  arena_.rules = rules;
  arena_.set_limits(limits);
  excerpt == nullptr ? arena_.restore(image) : arena_.restore(image, *excerpt);
  arena_.run = &run;
}

Interpreter::~Interpreter() {
  if (arena_.run != nullptr) arena_.run->steps += arena_.steps_used();
  arena_.return_memory();
}

Arena::Image Interpreter::save() {
  arena_.run->steps += arena_.steps_used();
  arena_.run = nullptr;
  return save_image(arena_);
}

// Each collection halves the table of strings at most once. An even number of them gives the
// objects that stay their old marks.
Arena::Excerpt Interpreter::save_excerpt(const Arena::Image& base) {
  constexpr int kCollections = 8;
  arena_.run = nullptr;
  for (int i = 0; i < kCollections; ++i) lua_gc(lua(), LUA_GCCOLLECT, 0);
  return arena_.save_excerpt(base);
}

bool Interpreter::call(int args, int results) {
  const int function = lua_gettop(lua()) - args;
  arena_.run->text = "ERR error in error handling";  // if note_error() can't be called
  arena_.run->place.clear();
  lua_pushcfunction(lua(), note_error);
  lua_insert(lua(), function);
  const int status = lua_pcall(lua(), args, results, function);
  lua_remove(lua(), function);
  return status == 0;
}

void Interpreter::lift_limits() {
  arena_.run->steps = arena_.steps_used();
  const std::int64_t steps = !has_real_cost(arena_.rules) ? INT64_MAX : arena_.steps_left();
  arena_.set_limits({.steps_max = steps, .memory_bytes_max = Arena::kBytes});
}

void begin_loading(lua_State* lua) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_newtable(lua);
  refuse_missing_fields(lua);
  lua_newtable(lua);
  add_loading_functions(lua);
  refuse_missing_fields(lua);
  protect_table(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");
  lua_setfield(lua, -2, "redis");
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

void end_loading(lua_State* lua) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_pushvalue(lua, kGlobals);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

bool load_source(lua_State* lua, std::string_view source, const char* name) {
  struct Pieces {
    std::array<std::string_view, 2> left;
  };
  // After a space, the compiler doesn't take the source for bytecode, which it wouldn't verify.
  Pieces pieces{{source.starts_with(LUA_SIGNATURE[0]) ? " " : "", source}};
  const auto read = [](lua_State*, void* data, std::size_t* size) -> const char* {
    for (std::string_view& piece : static_cast<Pieces*>(data)->left) {
      if (piece.empty()) continue;
      *size = piece.size();
      return std::exchange(piece, {}).data();
    }
    *size = 0;
    return nullptr;
  };
  Arena::get().charge_real(cost::kSource(source.size()));
  // The compiler of Lua 5.1 holds strings that the collector doesn't know of.
  lua_gc(lua, LUA_GCSTOP, 0);
  const int status = lua_load(lua, read, &pieces, name);
  lua_gc(lua, LUA_GCRESTART, 0);
  return status == 0;
}

}  // namespace holdfast::script
