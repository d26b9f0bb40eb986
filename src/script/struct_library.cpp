// The library `struct`: numbers and strings in the layout of C structures.
//
// A format consists of options: > < big or little endian; !n alignment to at most n bytes; b B h H
// l L T in In integers, unsigned if in upper case; f d floating point; s a string with a NUL at its
// end; cn a string of n bytes; x a byte of padding.

#include <algorithm>
#include <bit>
#include <cctype>
#include <climits>
#include <cstdint>
#include <lua5.1/lua.hpp>
#include <string_view>

#include "script/arena.hpp"
#include "script/buffer.hpp"
#include "script/costs.hpp"
#include "script/libraries.hpp"
#include "script/numbers.hpp"

namespace holdfast::script {

namespace {

class Format {
 public:
  struct Option {
    char letter;
    std::size_t size;     // 0 if the value decides
    std::size_t padding;  // bytes before the value, for its alignment
  };

  // The format is the function's first argument.
  explicit Format(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  std::endian order() const { return order_; }

  // Reads the next option with a value, for a value at `offset`. Returns false at the end.
  bool next(std::size_t offset, Option& option) {
    while (*at_ != '\0') {
      Arena::get().charge_inner_work(1);
      Arena::get().charge_real(cost::kStructOption);
      const char letter = *at_++;
      const std::size_t size = size_of(letter);
      if (std::string_view("bBhHlLTfdxcsiI").contains(letter)) {
        option = {letter, size, padding(letter, size, offset)};
        return true;
      }
      control(letter);
    }
    return false;
  }

 private:
  static constexpr std::size_t kIntegerBytesMax = 32;

  std::size_t number(std::size_t otherwise) {
    if (std::isdigit(static_cast<unsigned char>(*at_)) == 0) return otherwise;
    std::size_t value = 0;
    while (std::isdigit(static_cast<unsigned char>(*at_)) != 0) {
      Arena::get().charge_search(1);
      value = value * 10 + static_cast<std::size_t>(*at_++ - '0');
      if (value > INT_MAX) luaL_error(lua_, "integral size overflow");
    }
    return value;
  }

  std::size_t size_of(char letter) {
    switch (letter) {
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return 2;
      case 'f':
        return 4;
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        return 8;
      case 'c':
        return number(1);
      case 'i':
      case 'I': {
        const std::size_t size = number(4);
        if (size > kIntegerBytesMax) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                     static_cast<int>(kIntegerBytesMax));
        }
        return size;
      }
      default:
        return 0;
    }
  }

  std::size_t padding(char letter, std::size_t size, std::size_t offset) const {
    if (size == 0 || letter == 'c') return 0;
    const std::size_t alignment = std::min(size, alignment_);
    return (alignment - (offset & (alignment - 1))) & (alignment - 1);
  }

  void control(char letter) {
    switch (letter) {
      case ' ':
        return;
      case '>':
        order_ = std::endian::big;
        return;
      case '<':
        order_ = std::endian::little;
        return;
      case '!':
        alignment_ = number(8);
        if (!std::has_single_bit(alignment_)) {
          luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
        }
        return;
      default:
        luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter));
    }
  }

  lua_State* lua_;
  const char* at_;
  std::endian order_ = std::endian::little;
  std::size_t alignment_ = 1;
};

// Numbers of 2^63 or more are unsigned integers.
std::uint64_t to_bits(double number) {
  if (number >= 0x1p63 && number < 0x1p64) return static_cast<std::uint64_t>(number);
  return number >= 0x1p64 ? 0 : static_cast<std::uint64_t>(to_integer(number));
}

int struct_pack(lua_State* lua) {
  Format format(lua);
  Buffer out;
  int arg = 2;
  for (Format::Option option; format.next(out.size(), option);) {
    for (std::size_t i = 0; i < option.padding; ++i) out.add('\0');
    switch (option.letter) {
      case 'x':
        out.add('\0');
        break;
      case 'f': {
        const auto number = static_cast<float>(luaL_checknumber(lua, arg++));
        out.add_integer(std::bit_cast<std::uint32_t>(number), 4, format.order());
        break;
      }
      case 'd':
        out.add_integer(std::bit_cast<std::uint64_t>(luaL_checknumber(lua, arg++)), 8,
                        format.order());
        break;
      case 'c':
      case 's': {
        std::size_t size = 0;
        const char* const bytes = luaL_checklstring(lua, arg++, &size);
        if (option.size == 0) option.size = size;
        luaL_argcheck(lua, size >= option.size, arg, "string too short");
        out.add({bytes, option.size});
        if (option.letter == 's') out.add('\0');
        break;
      }
      default:
        out.add_integer(to_bits(luaL_checknumber(lua, arg++)), option.size, format.order());
    }
  }
  out.push(lua);
  return 1;
}

// Returns the size of the string that begins at `left`, without a NUL at its end.
std::size_t string_size(lua_State* lua, const Format::Option& option, std::string_view left) {
  if (option.letter == 's') {
    const std::size_t end = left.find('\0');
    if (end == left.npos) Arena::get().charge_search(static_cast<std::int64_t>(left.size() / 128));
    if (end == left.npos) luaL_error(lua, "unfinished string in data");
    return end;
  }
  if (option.size > 0) return option.size;
  // c0 takes the size from the value before it, which is not a result then.
  if (lua_gettop(lua) < 3 || lua_isnumber(lua, -1) == 0) {
    luaL_error(lua, "format 'c0' needs a previous size");
  }
  const auto size = static_cast<std::size_t>(to_integer(lua_tonumber(lua, -1)));
  lua_pop(lua, 1);
  luaL_argcheck(lua, size <= left.size(), 2, "data string too short");
  return size;
}

int struct_unpack(lua_State* lua) {
  Format format(lua);
  std::size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, 2, &size);
  const std::string_view data(bytes, size);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start != 0, 3, "offset must be 1 or greater");
  std::size_t at = static_cast<std::size_t>(start) - 1;
  luaL_argcheck(lua, at <= size, 2, "data string too short");
  lua_settop(lua, 2);
  for (Format::Option option; format.next(at, option);) {
    at += option.padding;
    luaL_argcheck(lua, at <= size && option.size <= size - at, 2, "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    const std::string_view value = data.substr(at, option.size);
    at += option.size;
    switch (option.letter) {
      case 'x':
        break;
      case 'f':
        lua_pushnumber(lua, std::bit_cast<float>(
                                static_cast<std::uint32_t>(read_integer(value, format.order()))));
        break;
      case 'd':
        lua_pushnumber(lua, std::bit_cast<double>(read_integer(value, format.order())));
        break;
      case 'c':
      case 's': {
        at -= option.size;
        const std::size_t length = string_size(lua, option, data.substr(at));
        lua_pushlstring(lua, bytes + at, length);
        at += length + (option.letter == 's' ? 1 : 0);
        break;
      }
      default: {
        const std::uint64_t bits = read_integer(value, format.order());
        const bool is_unsigned = std::isupper(static_cast<unsigned char>(option.letter)) != 0;
        lua_pushnumber(lua, is_unsigned ? static_cast<double>(bits)
                                        : static_cast<double>(extend_sign(bits, option.size)));
      }
    }
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(at) + 1);
  return lua_gettop(lua) - 2;
}

int struct_size(lua_State* lua) {
  Format format(lua);
  std::size_t size = 0;
  for (Format::Option option; format.next(size, option);) {
    if (option.letter == 's') luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (option.letter == 'c' && option.size == 0) {
      luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    }
    size += option.padding + option.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void add_struct_functions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"pack", struct_pack}, {"unpack", struct_unpack}, {"size", struct_size}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
}

}  // namespace holdfast::script
