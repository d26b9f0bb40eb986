#pragma once

#include <cstddef>
#include <cstdint>
#include <lua5.1/lua.hpp>

// Mirrors of Lua 5.1's internal structs, for which Debian's packages have no headers. Some declare
// only the first fields.

namespace holdfast::script {

static_assert(LUA_VERSION_NUM == 501);

struct LuaString;
struct LuaTable;
struct LuaValue {
  union {
    double number;
    int boolean;
    LuaString* string;
    LuaTable* table;  // also used to read any other kind of pointer
  };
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

// The bytes of the string and a NUL follow this header.
struct LuaString {
  LuaString* next;  // in the same bucket
  std::uint8_t type, marked, reserved_word;
  std::uint32_t hash;
  std::size_t size;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

struct LuaGlobals {
  LuaString** buckets;  // the hash table of all interned strings
  std::uint32_t string_count;
  int bucket_count;  // a power of two
  lua_Alloc allocate;
  void* allocator_data;
  // The garbage collector marks unreached objects as "white". It alternates between two white bits,
  // one per cycle, to tell new objects from dead ones. This field has the bit for new objects.
  std::uint8_t current_white;
};
inline constexpr std::uint8_t kBothWhites = 3;

// The frame of a running function.
struct LuaCall {
  LuaValue* base;
  LuaValue* function;
  LuaValue* top;
  const std::uint32_t* next_instruction;
  int results, tail_calls;
};

// A local variable that a closure uses.
struct LuaUpvalue {
  LuaUpvalue* next;
};

struct LuaPrototype {
  void* next;
  std::uint8_t type, marked;
  LuaValue* constants;
  const std::uint32_t* code;
  void *nested, *lines, *locals, *upvalue_names, *source;
  int upvalue_count, constant_count, instruction_count, line_count, nested_count, local_count;
};

// A function that is being compiled.
struct LuaOpenFunction {
  LuaPrototype* prototype;
  LuaTable* constants;
  LuaOpenFunction* enclosing;
  void *lexer, *thread, *block;
  int next_instruction, last_target, pending_jumps, free_register, constant_count, nested_count;
  short local_count;
  std::uint8_t locals_in_scope;
};

struct LuaToken {
  int kind;
  double value;
};
inline constexpr int kNameToken = 285;

struct LuaLexer {
  int character, line, last_line;
  LuaToken token, next_token;
  LuaOpenFunction* function;
};

// An expression that is being compiled.
struct LuaExpression {
  int kind;
  double value;
  int jumps_if_true, jumps_if_false;
};

struct LuaThread {
  void* next;
  std::uint8_t type, marked, status;
  LuaValue* top;
  LuaValue* base;  // the first stack slot of the running function
  LuaGlobals* globals;
  LuaCall* call;
  const std::uint32_t* next_instruction;
  LuaValue *stack_end, *stack;
  LuaCall *calls_end, *calls;
  int stack_size, calls_size;
  std::uint16_t c_calls, base_c_calls;
  std::uint8_t hook_mask, allows_hook;
  int hook_distance, until_hook;
  lua_Hook hook;
  LuaValue table_of_globals, environment;
  LuaUpvalue* open_upvalues;
};

inline LuaThread& thread_of(lua_State* lua) {
  return *reinterpret_cast<LuaThread*>(lua);
}

}  // namespace holdfast::script
