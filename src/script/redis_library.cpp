// The functions that scripts find in `redis`, and in `server`.

#include <algorithm>
#include <cstdint>
#include <lua5.1/lua.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/version.hpp"
#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/function.hpp"
#include "script/internals.hpp"
#include "script/interpreter.hpp"
#include "script/libraries.hpp"
#include "script/numbers.hpp"
#include "script/replies.hpp"
#include "script/run.hpp"
#include "script/sha1.hpp"

namespace holdfast::script {

namespace {

constexpr std::int64_t kStepsOfCommand = 500;

// Pushes {err = text}, or {ok = text}.
void push_reply(lua_State* lua, const char* field, std::string_view text) {
  lua_createtable(lua, 0, 1);
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, field);
}

int raise_error(lua_State* lua, const char* text) {
  push_reply(lua, "err", text);
  return lua_error(lua);
}

// Collects the arguments of the running function into run.args. Returns an error text, or null.
const char* collect_args(lua_State* lua, Run& run) {
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  Arena::get().charge_real(cost::kCommand(static_cast<std::size_t>(count)));
  run.args.clear();
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      const NumberText text(lua_tonumber(lua, i), Arena::get().rules);
      Arena::get().charge_real(text.is_integer() ? cost::kIntegerText : cost::kShortestText);
      lua_pushlstring(lua, text.view().data(), text.view().size());
      lua_replace(lua, i);
    } else if (lua_type(lua, i) != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    std::size_t size = 0;
    const char* const arg = lua_tolstring(lua, i, &size);
    run.args.emplace_back(arg, size);
  }
  return nullptr;
}

// Lua allows a C function 8,000 values. As in Redis, the arguments may use them all, so Lua does
// not see the arguments while it makes the room.
void make_room_for_reply(lua_State* lua) {
  constexpr int kSlots = 4 * (kReplyDepthMax + 1);
  if (!has_real_cost(Arena::get().rules)) return luaL_checkstack(lua, kSlots, "too many arguments");
  const int args = lua_gettop(lua);
  thread_of(lua).base += args;
  CHECK(lua_checkstack(lua, kSlots) != 0);
  thread_of(lua).base -= args;
}

// Leaves the reply on the stack. Returns whether it is an error.
bool execute(lua_State* lua) {
  Arena& arena = Arena::get();
  Run& run = *arena.run;
  make_room_for_reply(lua);
  if (const char* const error = collect_args(lua, run)) {
    push_reply(lua, "err", error);
    return true;
  }
  arena.charge_older(kStepsOfCommand);
  LuaReply reply(lua, run.protocol);
  run.commands.call(run.args, run.protocol, reply);
  CHECK(reply.is_complete());
  return reply.is_error();
}

int call_command(lua_State* lua) {
  return execute(lua) ? lua_error(lua) : 1;
}

int pcall_command(lua_State* lua) {
  execute(lua);
  return 1;
}

int may_call(lua_State* lua) {
  Run& run = *Arena::get().run;
  if (const char* const error = collect_args(lua, run)) return raise_error(lua, error);
  const std::optional<bool> allowed = run.commands.may_call(run.args);
  if (!allowed) return raise_error(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, *allowed ? 1 : 0);
  return 1;
}

int log(lua_State* lua) {
  constexpr std::size_t kTextMax = 4096;
  const int count = lua_gettop(lua);
  if (count < 2) return raise_error(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return raise_error(lua, "ERR First argument must be a number (log level).");
  }
  const std::int64_t level = to_integer(lua_tonumber(lua, 1));
  if (level < 0 || level > 3) return raise_error(lua, "ERR Invalid debug level.");
  Run& run = *Arena::get().run;
  run.text.clear();
  for (int i = 2; i <= count; ++i) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua, i, &size);
    if (text == nullptr || run.text.size() >= kTextMax) continue;
    if (i > 2) run.text += ' ';
    run.text.append(text, std::min(size, kTextMax));
  }
  Arena::get().charge_real(cost::kLogLine(run.text.size()) +
                           cost::kCommand(static_cast<std::size_t>(count)));
  run.commands.log(static_cast<LogLevel>(level), run.text);
  return 0;
}

int set_protocol(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.setresp() requires one argument.");
  const std::int64_t version = to_integer(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) {
    return raise_error(lua, "ERR RESP version must be 2 or 3.");
  }
  Arena::get().run->protocol = static_cast<Protocol>(version);
  return 0;
}

int sha1_hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR wrong number of arguments");
  std::size_t size = 0;
  const char* const bytes = lua_tolstring(lua, 1, &size);
  Arena::get().charge_older(static_cast<std::int64_t>(size));
  Arena::get().charge_real(cost::kSha1(size));
  const Sha1Hex hash({bytes, size});
  lua_pushlstring(lua, hash.view().data(), hash.view().size());
  return 1;
}

int make_status(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_reply(lua, "err", "ERR wrong number or type of arguments");
  } else {
    push_reply(lua, "ok", lua_tostring(lua, 1));
  }
  return 1;
}

// An error text starts with a code. If there is only one word, the code is ERR.
int make_error(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_reply(lua, "err", "ERR wrong number or type of arguments");
    return 1;
  }
  const char* text = lua_tostring(lua, 1);
  if (*text == '-') ++text;
  const bool has_code = std::string_view(text).contains(' ');
  push_reply(lua, "err", lua_pushfstring(lua, "%s%s", has_code ? "" : "ERR ", text));
  return 1;
}

// The effects of scripts are not replicated, the scripts themselves are. So these functions have
// nothing to do.
int replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}
int set_replication(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise_error(lua, "ERR redis.set_repl() requires two arguments.");
  }
  const std::int64_t flags = to_integer(lua_tonumber(lua, 1));
  if (flags >= 0 && flags <= 3) return 0;
  return raise_error(lua,
                     "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                     "REPL_NONE.");
}

int breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);  // there is no debugger
  return 1;
}
int debug(lua_State* /*lua*/) {
  return 0;
}

void set_constants(lua_State* lua) {
  static_assert(kRedisVersionNumber == 0x070400,
                "scripts see the version, so a new one needs rules");
  const bool is_74 = is_like_redis_74(Arena::get().rules);
  const std::pair<const char*, int> constants[] = {
      {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
      {"REPL_NONE", 0},  {"REPL_AOF", 1},
      {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
      {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", is_74 ? kRedisVersionNumber : 0x070204}};
  for (const auto& [name, value] : constants) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushstring(lua, is_74 ? kRedisVersion : "7.2.4");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

std::string_view to_view(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, index, &size);
  return {text, size};
}

// Reads the flags in the table on top of the stack.
bool read_flags(lua_State* lua, Flags& flags) {
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) break;
    const auto flag = lua_isstring(lua, -1) ? find_flag(to_view(lua, -1)) : std::nullopt;
    if (!flag) return false;
    flags.set(*flag);
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return true;
}

// Reads register_function{function_name=…, callback=…, …} into `function`, and leaves the callback
// on top of the stack. Returns an error text, or null.
const char* read_named_args(lua_State* lua, Function& function) {
  bool has_name = false;
  lua_pushnil(lua);  // the place of the callback
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    const std::string_view field = lua_type(lua, -2) == LUA_TSTRING ? to_view(lua, -2) : "";
    if (field == "function_name") {
      if (lua_isstring(lua, -1) == 0) {
        return "ERR function_name argument given to redis.register_function must be a string";
      }
      function.name = to_view(lua, -1);
      has_name = true;
    } else if (field == "description") {
      if (lua_isstring(lua, -1) == 0) {
        return "ERR description argument given to redis.register_function must be a string";
      }
      function.description = to_view(lua, -1);
    } else if (field == "callback") {
      if (!lua_isfunction(lua, -1)) {
        return "ERR callback argument given to redis.register_function must be a function";
      }
      lua_pushvalue(lua, -1);
      lua_replace(lua, 2);
    } else if (field == "flags") {
      if (!lua_istable(lua, -1)) {
        return "ERR flags argument to redis.register_function must be a table representing "
               "function flags";
      }
      if (!read_flags(lua, function.flags)) return "ERR unknown flag given";
    } else {
      return "ERR unknown argument given to redis.register_function";
    }
  }
  if (!has_name) return "ERR redis.register_function must get a function name argument";
  if (lua_isnil(lua, 2)) return "ERR redis.register_function must get a callback argument";
  return nullptr;
}

// As read_named_args(), for register_function(name, callback).
const char* read_args(lua_State* lua, Function& function) {
  const int count = lua_gettop(lua);
  if (count < 1 || count > 2) return "ERR wrong number of arguments to redis.register_function";
  if (count == 1 && lua_istable(lua, 1)) return read_named_args(lua, function);
  if (count == 1) {
    return "ERR calling redis.register_function with a single argument is only applicable to Lua "
           "table (representing named arguments).";
  }
  if (lua_isstring(lua, 1) == 0) {
    return "ERR first argument to redis.register_function must be a string";
  }
  if (!lua_isfunction(lua, 2)) {
    return "ERR second argument to redis.register_function must be a function";
  }
  function.name = to_view(lua, 1);
  return nullptr;
}

int register_function(lua_State* lua) {
  // A library can keep this function in a variable, and call it later.
  if (Arena::get().run->registered == nullptr) {
    return raise_error(lua,
                       "ERR redis.register_function can only be called on FUNCTION LOAD command");
  }
  std::vector<Function>& functions = *Arena::get().run->registered;
  Function& function = functions.emplace_back();
  if (const char* const error = read_args(lua, function)) return raise_error(lua, error);
  const std::size_t description_bytes = function.description ? function.description->size() : 0;
  Arena::get().charge_inner_work(function.name.size() + description_bytes + functions.size());
  Arena::get().charge_real(
      cost::kPatternAny(function.name.size() + description_bytes + functions.size()));
  std::size_t& bytes_left = Arena::get().run->registered_bytes_left;
  if (description_bytes > bytes_left) throw LimitReached::kMemory;
  bytes_left -= description_bytes;
  if (!is_library_name(function.name)) return raise_error(lua, kBadLibraryName);
  if (std::ranges::count(functions, function.name, &Function::name) > 1) {
    return raise_error(lua, "ERR Function already exists in the library");
  }
  lua_pushvalue(lua, 2);
  lua_setfield(lua, lua_upvalueindex(1), function.name.c_str());
  return 0;
}

}  // namespace

void add_redis_functions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"call", call_command},
                                     {"pcall", pcall_command},
                                     {"acl_check_cmd", may_call},
                                     {"log", log},
                                     {"setresp", set_protocol},
                                     {"sha1hex", sha1_hex},
                                     {"status_reply", make_status},
                                     {"error_reply", make_error},
                                     {"replicate_commands", replicate_commands},
                                     {"set_repl", set_replication},
                                     {"breakpoint", breakpoint},
                                     {"debug", debug},
                                     {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
  set_constants(lua);
}

void add_loading_functions(lua_State* lua) {
  lua_pushcfunction(lua, log);
  lua_setfield(lua, -2, "log");
  lua_pushvalue(lua, kLoaded);
  lua_pushcclosure(lua, register_function, 1);
  lua_setfield(lua, -2, "register_function");
  set_constants(lua);
}

}  // namespace holdfast::script
