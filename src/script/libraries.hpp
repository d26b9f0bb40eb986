#pragma once

struct lua_State;

namespace holdfast::script {

// Functions that add a library to the table on top of the stack, or replace functions there.

void add_base_functions(lua_State* lua);       // those of the globals
void add_math_functions(lua_State* lua);       // math.random …
void add_table_functions(lua_State* lua);      // table.insert …, which count their work
void add_coroutine_functions(lua_State* lua);  // coroutine.create and coroutine.wrap
void add_string_functions(lua_State* lua);     // string.find …, which count their work
void add_bit_functions(lua_State* lua);        // bit.tohex, which checks its arguments
void add_os_functions(lua_State* lua);         // os.clock
void add_redis_functions(lua_State* lua);      // redis.call …
void add_loading_functions(lua_State* lua);    // the `redis` that a library sees while it is loaded
void add_msgpack_functions(lua_State* lua);    // cmsgpack
void add_struct_functions(lua_State* lua);     // struct

// Makes library functions charge their cost under Rules::kRealCost.
// REQUIRES: the table of the globals is on top of the stack, with all its libraries.
void add_function_costs(lua_State* lua);

// Replaces the table on top of the stack by a read-only view of it: an empty table that looks up
// everything in the original one.
void protect_table(lua_State* lua);

// Makes it an error to read a field that the table on top of the stack doesn't have.
void refuse_missing_fields(lua_State* lua);

}  // namespace holdfast::script
