// Lua interns all strings in a hash table. Lua 5.1 hashes at most 32 bytes of a string, so similar
// long strings collide, both in that table and as keys of Lua tables. The linker therefore replaces
// luaS_newlstr with the version in this file, which hashes all bytes.

#include <new>
#include <string_view>

#include "base/checksum.hpp"
#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/internals.hpp"

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's option --wrap prescribes the names.

namespace holdfast::script {

extern "C" {
LuaString* __real_luaS_newlstr(lua_State* lua, const char* bytes, std::size_t size);
void luaS_resize(lua_State* lua, int bucket_count);
void* luaM_realloc_(lua_State* lua, void* block, std::size_t old_bytes, std::size_t new_bytes);
}

namespace {

// Strings up to this size get the same hash as in Redis, so pairs() and cjson.encode() visit the
// fields of a table in the same order. Longer ones get a faster hash.
constexpr std::size_t kShortStringMax = 128;

std::uint32_t hash_of(std::string_view text) {
  if (text.size() > kShortStringMax) return static_cast<std::uint32_t>(checksum(text));
  auto hash = static_cast<std::uint32_t>(text.size());
  for (auto at = text.rbegin(); at != text.rend(); ++at) {
    hash ^= hash * 32 + hash / 4 + static_cast<unsigned char>(*at);
  }
  return hash;
}

LuaString*& bucket_of(const LuaGlobals& globals, std::uint32_t hash) {
  return globals.buckets[hash & static_cast<std::uint32_t>(globals.bucket_count - 1)];
}

LuaString* add_string(lua_State* lua, std::string_view text, std::uint32_t hash) {
  LuaGlobals& globals = *thread_of(lua).globals;
  void* const block = luaM_realloc_(lua, nullptr, 0, sizeof(LuaString) + text.size() + 1);
  LuaString*& bucket = bucket_of(globals, hash);
  auto* const string = new (block)
      LuaString{.next = bucket,
                .type = LUA_TSTRING,
                .marked = static_cast<std::uint8_t>(globals.current_white & kBothWhites),
                .reserved_word = 0,
                .hash = hash,
                .size = text.size()};
  string->bytes()[text.copy(string->bytes(), text.size())] = '\0';
  bucket = string;
  if (++globals.string_count > static_cast<std::uint32_t>(globals.bucket_count)) {
    luaS_resize(lua, 2 * globals.bucket_count);
  }
  return string;
}

}  // namespace

extern "C" LuaString* __wrap_luaS_newlstr(lua_State* lua, const char* bytes, std::size_t size) {
  Arena& arena = Arena::get();
  if (!has_real_cost(arena.rules)) return __real_luaS_newlstr(lua, bytes, size);
  arena.charge(size > kShortStringMax ? cost::kLongString(size) : cost::kShortString(size));
  const std::string_view text(bytes, size);
  const std::uint32_t hash = hash_of(text);
  const LuaGlobals& globals = *thread_of(lua).globals;
  constexpr std::size_t kBytesOfBucket = 64;  // the memory that a lookup touches per string
  const std::int64_t miss = cost::cache_miss(globals.string_count * kBytesOfBucket);
  arena.charge(miss);
  for (LuaString* string = bucket_of(globals, hash); string != nullptr; string = string->next) {
    arena.charge(cost::kStringInChain + miss);
    if (string->hash != hash || std::string_view(string->bytes(), string->size) != text) continue;
    // Resurrect the string if the collector has found it dead, but has not swept it yet.
    const bool is_condemned = (string->marked & ~globals.current_white & kBothWhites) != 0;
    if (is_condemned) string->marked ^= kBothWhites;
    return string;
  }
  arena.charge(cost::kNewString(size));
  return add_string(lua, text, hash);
}

}  // namespace holdfast::script

// NOLINTEND(bugprone-reserved-identifier)
