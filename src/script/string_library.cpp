// The functions of `string` that work with patterns.

#include <algorithm>
#include <cctype>
#include <cstring>
#include <lua5.1/lua.hpp>

#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/guard.hpp"
#include "script/libraries.hpp"
#include "script/pattern.hpp"

namespace holdfast::script {

namespace {

std::string_view check_string(lua_State* lua, int arg) {
  std::size_t size = 0;
  const char* const text = luaL_checklstring(lua, arg, &size);
  return {text, size};
}

// memmem() advances slowly where the subject has the last two bytes of the text. A sample tells how
// often that is.
void charge_near_matches(std::string_view searched, std::string_view text) {
  constexpr std::int64_t kStride = 257;
  if (text.size() <= 2) return;
  for (std::size_t at = kStride; at < searched.size(); at += kStride) {
    if (searched[at] == text.back() && searched[at - 1] == text[text.size() - 2])
      Arena::get().charge_search(2 * kStride);
  }
}

const char* find_plain(std::string_view subject, std::size_t from, std::string_view text) {
  // Unlike find(), memmem() takes linear time.
  const auto* found = static_cast<const char*>(
      ::memmem(subject.data() + from, subject.size() - from, text.data(), text.size()));
  const std::size_t at =
      found == nullptr ? subject.npos : static_cast<std::size_t>(found - subject.data());
  const std::size_t end = at == subject.npos ? subject.size() : at;
  Arena::get().charge_older(static_cast<std::int64_t>((end - from) / 16 * (1 + text.size() / 16)));
  Arena::get().charge_real(text.size() == 1 ? cost::kCopy(end - from)
                                            : cost::kSearch(end - from + text.size()));
  charge_near_matches(subject.substr(from, end - from), text);
  return at == subject.npos ? nullptr : subject.data() + at;
}

int find_or_match(lua_State* lua, bool find) {
  const std::string_view subject = check_string(lua, 1);
  std::string_view pattern = check_string(lua, 2);
  const auto size = static_cast<std::ptrdiff_t>(subject.size());
  std::ptrdiff_t from = luaL_optinteger(lua, 3, 1);
  if (from < 0) from += size + 1;
  from = std::clamp<std::ptrdiff_t>(from - 1, 0, size);
  if (lua_toboolean(lua, 4) == 0) Arena::get().charge_real(cost::kPatternScan(pattern.size()));
  const bool is_plain =
      lua_toboolean(lua, 4) != 0 ||
      pattern.substr(0, pattern.find('\0')).find_first_of("^$*+?.([%-") == pattern.npos;
  if (find && is_plain) {
    const char* const at = find_plain(subject, static_cast<std::size_t>(from), pattern);
    if (at == nullptr) {
      lua_pushnil(lua);
      return 1;
    }
    lua_pushinteger(lua, at - subject.data() + 1);
    lua_pushinteger(lua, at - subject.data() + static_cast<std::ptrdiff_t>(pattern.size()));
    return 2;
  }
  const bool is_anchored = pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  Pattern matcher(lua, subject, pattern);
  for (const char* start = subject.data() + from;; ++start) {
    if (const char* const end = matcher.match(start)) {
      if (!find) return matcher.push_captures(start, end);
      lua_pushinteger(lua, start - subject.data() + 1);
      lua_pushinteger(lua, end - subject.data());
      return matcher.push_captures(nullptr, nullptr) + 2;
    }
    if (is_anchored || start == subject.data() + size) break;
  }
  lua_pushnil(lua);
  return 1;
}

int find(lua_State* lua) {
  return find_or_match(lua, true);
}

int match(lua_State* lua) {
  return find_or_match(lua, false);
}

// Its upvalues are the subject, the pattern, and the offset at which to go on.
int next_match(lua_State* lua) {
  const std::string_view subject = check_string(lua, lua_upvalueindex(1));
  Pattern matcher(lua, subject, check_string(lua, lua_upvalueindex(2)));
  const char* const subject_end = subject.data() + subject.size();
  const char* start = subject.data() + lua_tointeger(lua, lua_upvalueindex(3));
  for (; start <= subject_end; ++start) {
    const char* const end = matcher.match(start);
    if (end == nullptr) continue;
    lua_pushinteger(lua, end - subject.data() + (end == start ? 1 : 0));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.push_captures(start, end);
  }
  return 0;
}

int gmatch(lua_State* lua) {
  check_string(lua, 1);
  check_string(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

// Adds the replacement text, in which %1 stands for a capture and %0 for the match.
void add_text(lua_State* lua, luaL_Buffer& out, const Pattern& matcher, const char* start,
              const char* end) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, 3, &size);
  Arena::get().charge_inner_work(size / 4);
  Arena::get().charge_real(cost::kReplacement(size));
  for (std::size_t i = 0; i < size; ++i) {
    if (text[i] != '%') {
      luaL_addchar(&out, text[i]);
      continue;
    }
    ++i;  // the text ends with a NUL
    if (std::isdigit(static_cast<unsigned char>(text[i])) == 0) {
      luaL_addchar(&out, text[i]);
    } else if (text[i] == '0') {
      luaL_addlstring(&out, start, static_cast<std::size_t>(end - start));
    } else {
      matcher.push_capture(text[i] - '1', start, end);
      luaL_addvalue(&out);
    }
  }
}

void add_replacement(lua_State* lua, luaL_Buffer& out, const Pattern& matcher, const char* start,
                     const char* end) {
  switch (lua_type(lua, 3)) {
    case LUA_TFUNCTION:
      lua_pushvalue(lua, 3);
      lua_call(lua, matcher.push_captures(start, end), 1);
      break;
    case LUA_TTABLE:
      matcher.push_capture(0, start, end);
      lua_gettable(lua, 3);
      break;
    default:
      return add_text(lua, out, matcher, start, end);
  }
  if (lua_toboolean(lua, -1) == 0) {  // keep the original text
    lua_pop(lua, 1);
    lua_pushlstring(lua, start, static_cast<std::size_t>(end - start));
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  luaL_addvalue(&out);
}

int gsub(lua_State* lua) {
  const std::string_view subject = check_string(lua, 1);
  std::string_view pattern = check_string(lua, 2);
  const int type = lua_type(lua, 3);
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const int count_max = luaL_optint(lua, 4, static_cast<int>(subject.size() + 1));
  const bool is_anchored = pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  Pattern matcher(lua, subject, pattern);
  const char* const subject_end = subject.data() + subject.size();
  const char* at = subject.data();
  int count = 0;
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  while (count < count_max) {
    const char* const end = matcher.match(at);
    if (end != nullptr) {
      ++count;
      add_replacement(lua, out, matcher, at, end);
    }
    if (end != nullptr && end > at) {
      at = end;
    } else if (at < subject_end) {
      luaL_addchar(&out, *at++);
    } else {
      break;
    }
    if (is_anchored) break;
  }
  luaL_addlstring(&out, at, static_cast<std::size_t>(subject_end - at));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

// Lua's own function would take long to repeat an empty string many times.
int repeat(lua_State* lua) {
  if (!check_string(lua, 1).empty()) return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  luaL_checkint(lua, 2);
  lua_pushliteral(lua, "");
  return 1;
}

}  // namespace

void add_string_functions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"find", find},    {"match", match}, {"gmatch", gmatch},
                                     {"gfind", gmatch}, {"gsub", gsub},   {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
  lua_getfield(lua, -1, "rep");
  lua_pushcclosure(lua, repeat, 1);
  lua_setfield(lua, -2, "rep");
  guard(lua, "byte", [](lua_State*) {});
}

}  // namespace holdfast::script
