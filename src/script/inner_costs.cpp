// Charges for work inside Lua and cjson. One instruction or library call may do any amount of work
// there, so a fixed price for each is not enough. The linker redirects calls of the internal
// functions to these wrappers; see CMakeLists.txt and cjson_symbols.txt.

#include <algorithm>
#include <cstring>
#include <iterator>
#include <string_view>

#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/internals.hpp"

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's option --wrap prescribes the names.

namespace holdfast::script {

namespace {

void charge_real(std::int64_t steps) {
  Arena::get().charge_real(steps);
}

void charge_search(std::int64_t steps) {
  Arena::get().charge_search(steps);
}

// Charges for the length of a jump list, which Lua's compiler walks in order to append a jump.
void charge_jumps(const LuaPrototype& function, int first) {
  constexpr int kNoJump = -1, kOffsetBias = (1 << 17) - 1;
  std::size_t jumps = 0;
  for (int at = first; at != kNoJump; ++jumps) {
    const int offset = static_cast<int>(function.code[at] >> 14) - kOffsetBias;
    at = offset == kNoJump ? kNoJump : at + 1 + offset;
  }
  charge_search(cost::kChain(2 * jumps));
}

void charge_locals(std::size_t count) {
  if (count > cost::kFreeLocals)
    Arena::get().charge_hidden_search(cost::kLocals(count - cost::kFreeLocals));
}

// Charges for the compiler's search for a name among the variables of all enclosing functions.
void charge_name(const LuaLexer& lexer) {
  std::size_t passed = 0;
  for (const LuaOpenFunction* at = lexer.function; at != nullptr; at = at->enclosing)
    passed += 1 + at->locals_in_scope;
  charge_locals(passed);
}

// Charges for sweeping all strings once. The garbage collector visits them in hash order rather
// than in memory order, so each string may cause a cache miss.
void charge_strings(const LuaGlobals& globals) {
  charge_real(cost::cache_miss(std::size_t{globals.string_count} * 64) * 4 * globals.string_count);
}

// Charges for a cycle of the garbage collector, which visits all objects, and all slots of tables
// and stacks.
void charge_collection(const LuaGlobals& globals) {
  const Arena& arena = Arena::get();
  const Arena::ObjectCounts& census = arena.census();
  const std::int64_t block = cost::kCollectedBlock + cost::cache_miss(census.blocks * 64) / 12;
  charge_strings(globals);
  charge_real(block * static_cast<std::int64_t>(census.blocks) +
              cost::kCollectedSlots(census.slot_bytes));
}

}  // namespace

extern "C" {

const LuaValue* __real_luaT_gettm(LuaTable* metatable, int event, LuaString* name);
const LuaValue* __wrap_luaT_gettm(LuaTable* metatable, int event, LuaString* name) {
  charge_real(cost::kMetamethod);
  return __real_luaT_gettm(metatable, event, name);
}

void __real_luaC_step(lua_State* lua);
void __wrap_luaC_step(lua_State* lua) {
  const LuaGlobals& globals = *thread_of(lua).globals;
  const std::uint8_t white = globals.current_white;
  __real_luaC_step(lua);
  if (globals.current_white != white) charge_collection(globals);
}

void __real_luaC_fullgc(lua_State* lua);
void __wrap_luaC_fullgc(lua_State* lua) {
  // A full collection does an extra sweep before its cycle, so the strings are charged once more.
  charge_collection(*thread_of(lua).globals);
  charge_strings(*thread_of(lua).globals);
  __real_luaC_fullgc(lua);
}

// Charges for a call that Lua makes from C code: a callback of a library function, a metamethod, or
// the iterator of a generic `for`.
void __real_luaD_call(lua_State* lua, LuaValue* function, int results);
void __wrap_luaD_call(lua_State* lua, LuaValue* function, int results) {
  charge_real(cost::kCallFromC);
  __real_luaD_call(lua, function, results);
}

int __real_lua_pcall(lua_State* lua, int args, int results, int handler);
int __wrap_lua_pcall(lua_State* lua, int args, int results, int handler) {
  const int status = __real_lua_pcall(lua, args, results, handler);
  charge_real(cost::kProtectedCall + (status == 0 ? 0 : cost::kError));
  return status;
}

int __real_lua_lessthan(lua_State* lua, int one, int other);
int __wrap_lua_lessthan(lua_State* lua, int one, int other) {
  charge_real(cost::kComparison);
  return __real_lua_lessthan(lua, one, other);
}

// Replaces Lua's byte-by-byte copy with a faster one that leaves the buffer in the same state.
void __wrap_luaL_addlstring(luaL_Buffer* buffer, const char* bytes, std::size_t size) {
  charge_real(cost::kAddToBuffer(size));
  for (std::string_view left(bytes, size); !left.empty();) {
    if (buffer->p == std::end(buffer->buffer)) luaL_prepbuffer(buffer);
    const auto room = static_cast<std::size_t>(std::end(buffer->buffer) - buffer->p);
    const std::size_t copied = left.copy(buffer->p, room);
    buffer->p += copied;
    left.remove_prefix(copied);
  }
}

void __real_luaX_next(LuaLexer* lexer);
void __wrap_luaX_next(LuaLexer* lexer) {
  charge_real(cost::kToken);
  __real_luaX_next(lexer);
  if (lexer->token.kind == kNameToken) charge_name(*lexer);
}

// Charges for naming a value in an error message. Lua first searches the function's local
// variables. If the value is in none of them, it traces the code up to the failed instruction.
const char* __real_luaF_getlocalname(const LuaPrototype* function, int number, int instruction);
const char* __wrap_luaF_getlocalname(const LuaPrototype* function, int number, int instruction) {
  const char* const name = __real_luaF_getlocalname(function, number, instruction);
  charge_locals(static_cast<std::size_t>(function->local_count));
  if (name == nullptr && instruction > 0)
    Arena::get().charge_hidden_search(cost::kTracedCode(static_cast<std::size_t>(instruction)));
  return name;
}

// Charges for the compiler's walk over a list of jumps, which it repeats for each `elseif` and
// `break`.
void __real_luaK_concat(LuaPrototype** compiled, int* list, int added);
void __wrap_luaK_concat(LuaPrototype** compiled, int* list, int added) {
  charge_jumps(**compiled, *list);
  __real_luaK_concat(compiled, list, added);
}

void __real_luaK_infix(LuaPrototype** compiled, int operation, LuaExpression* left);
void __wrap_luaK_infix(LuaPrototype** compiled, int operation, LuaExpression* left) {
  charge_jumps(**compiled, left->jumps_if_true);
  charge_jumps(**compiled, left->jumps_if_false);
  __real_luaK_infix(compiled, operation, left);
}

// Charges for scanning the name of a Lua chunk, which Lua does for each error message. The name can
// be long, because loadstring() uses the whole source as the name.
void __real_luaO_chunkid(char* out, const char* name, std::size_t room);
void __wrap_luaO_chunkid(char* out, const char* name, std::size_t room) {
  if (*name != '=')
    charge_search(
        cost::kCopy(*name == '@' ? std::strlen(name) / 2 : 4 * std::strcspn(name, "\n\r")));
  __real_luaO_chunkid(out, name, room);
}

// Charges for the stack frames that error() walks to reach its `level` argument.
int __real_lua_getstack(lua_State* lua, int level, lua_Debug* found);
int __wrap_lua_getstack(lua_State* lua, int level, lua_Debug* found) {
  const std::ptrdiff_t calls = thread_of(lua).call - thread_of(lua).calls;
  charge_search(std::clamp<std::ptrdiff_t>(level, 0, calls));
  return __real_lua_getstack(lua, level, found);
}

// Charges for a linear search in the list of open upvalues. Lua does one for each variable that a
// new closure captures.
LuaUpvalue* __real_luaF_findupval(lua_State* lua, LuaValue* variable);
LuaUpvalue* __wrap_luaF_findupval(lua_State* lua, LuaValue* variable) {
  LuaUpvalue* const found = __real_luaF_findupval(lua, variable);
  std::size_t links = 0;
  for (const LuaUpvalue* at = thread_of(lua).open_upvalues; at != found; at = at->next) ++links;
  charge_search(cost::kChain(links));
  return found;
}

// Replaces luaL_checklstring in cjson, to charge for the input of cjson.decode().
const char* holdfast_cjson_checklstring(lua_State* lua, int index, std::size_t* size) {
  const char* const text = luaL_checklstring(lua, index, size);
  charge_real(cost::kJsonText(lua_objlen(lua, index)));
  return text;
}

// Replaces lua_tolstring in cjson, to charge for each string in cjson.encode(). Huge strings are
// rejected: cjson reserves six bytes per byte, which would overflow an int (CVE-2022-24834).
const char* holdfast_cjson_tolstring(lua_State* lua, int index, std::size_t* size) {
  constexpr std::size_t kStringBytesMax = std::size_t{170} << 20;
  const char* const text = lua_tolstring(lua, index, size);
  if (size == nullptr) return text;
  // NOLINTNEXTLINE(misc-throw-by-value-catch-by-reference): the exception is an enumerator.
  if (*size > kStringBytesMax) throw LimitReached::kMemory;
  charge_real(cost::kJsonString(*size));
  return text;
}

int holdfast_cjson_type(lua_State* lua, int index) {
  charge_real(cost::kJsonValue);
  return lua_type(lua, index);
}

}  // extern "C"

}  // namespace holdfast::script

// NOLINTEND(bugprone-reserved-identifier)
