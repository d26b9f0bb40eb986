#include "script/pattern.hpp"

#include <algorithm>
#include <cctype>
#include <cstring>
#include <lua5.1/lua.hpp>

#include "script/arena.hpp"
#include "script/costs.hpp"

namespace holdfast::script {

namespace {

// Whether the character belongs to the class after a '%'. An upper-case letter negates the class.
bool is_in_class(unsigned char c, unsigned char letter) {
  Arena::get().charge_real(cost::kPatternClass);
  bool is_in = false;
  switch (std::tolower(letter)) {
    case 'a':
      is_in = std::isalpha(c) != 0;
      break;
    case 'c':
      is_in = std::iscntrl(c) != 0;
      break;
    case 'd':
      is_in = std::isdigit(c) != 0;
      break;
    case 'l':
      is_in = std::islower(c) != 0;
      break;
    case 'p':
      is_in = std::ispunct(c) != 0;
      break;
    case 's':
      is_in = std::isspace(c) != 0;
      break;
    case 'u':
      is_in = std::isupper(c) != 0;
      break;
    case 'w':
      is_in = std::isalnum(c) != 0;
      break;
    case 'x':
      is_in = std::isxdigit(c) != 0;
      break;
    case 'z':
      is_in = c == 0;
      break;
    default:
      return letter == c;
  }
  return is_in != (std::isupper(letter) != 0);
}

}  // namespace

// In Lua 5.1, a pattern ends at its first NUL.
Pattern::Pattern(lua_State* lua, std::string_view subject, std::string_view pattern)
    : lua_(lua),
      subject_(subject.data()),
      subject_end_(subject.data() + subject.size()),
      pattern_(pattern.data()),
      pattern_end_(pattern.data() + std::min(pattern.find('\0'), pattern.size())) {
  Arena::get().charge_search((pattern_end_ - pattern_) / 128);
}

const char* Pattern::match(const char* start) {
  captures_ = 0;
  depth_ = 0;
  return match(start, pattern_);
}

// Matches the pattern from `p` on at `s`.
const char* Pattern::match(const char* s, const char* p) {
  if (++depth_ > kDepthMax) luaL_error(lua_, "pattern too complex");
  for (;;) {
    Arena::get().charge_older(1);
    Arena::get().charge_real(cost::kPatternStep);
    const char* result = nullptr;
    if (p == pattern_end_) {
      result = s;
    } else if (*p == '(') {
      result = p + 1 != pattern_end_ && p[1] == ')' ? open_capture(s, p + 2, kPosition)
                                                    : open_capture(s, p + 1, kOpen);
    } else if (*p == ')') {
      result = close_capture(s, p + 1);
    } else if (*p == '$' && p + 1 == pattern_end_) {
      result = s == subject_end_ ? s : nullptr;
    } else if (*p == '%' && p + 1 != pattern_end_ && p[1] == 'b') {
      s = match_balanced(s, p + 2);
      p += 4;
      if (s != nullptr) continue;
    } else if (*p == '%' && p + 1 != pattern_end_ && p[1] == 'f') {
      p += 2;
      if (p == pattern_end_ || *p != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
      const char* const item_end = end_of_item(p);
      const auto before = static_cast<unsigned char>(s == subject_ ? '\0' : s[-1]);
      const auto here = static_cast<unsigned char>(s == subject_end_ ? '\0' : *s);
      if (!is_in_set(before, p, item_end - 1) && is_in_set(here, p, item_end - 1)) {
        p = item_end;
        continue;
      }
    } else if (*p == '%' && p + 1 != pattern_end_ &&
               std::isdigit(static_cast<unsigned char>(p[1]))) {
      s = match_capture(s, p[1]);
      p += 2;
      if (s != nullptr) continue;
    } else {
      const char* const item_end = end_of_item(p);
      const char suffix = item_end == pattern_end_ ? '\0' : *item_end;
      if (suffix == '*') {
        result = match_more(s, p, item_end);
      } else if (suffix == '+') {
        result = matches_item(s, p, item_end) ? match_more(s + 1, p, item_end) : nullptr;
      } else if (suffix == '-') {
        result = match_fewer(s, p, item_end);
      } else if (suffix == '?') {
        if (matches_item(s, p, item_end)) result = match(s + 1, item_end + 1);
        if (result == nullptr) {
          p = item_end + 1;
          continue;
        }
      } else if (matches_item(s, p, item_end)) {
        ++s;
        p = item_end;
        continue;
      }
    }
    --depth_;
    return result;
  }
}

// item*: as many characters as possible, then the rest of the pattern.
const char* Pattern::match_more(const char* s, const char* p, const char* item_end) {
  const char* last = s;
  while (matches_item(last, p, item_end)) ++last;
  Arena::get().charge_older((last - s) / 4);
  const cost::Rate scan = *p == '%' || *p == '[' ? cost::kPatternScan : cost::kPatternAny;
  Arena::get().charge_real(scan(static_cast<std::size_t>(last - s)));
  for (;; --last) {
    if (const char* const end = match(last, item_end + 1)) return end;
    if (last == s) return nullptr;
  }
}

// item-: as few characters as possible.
const char* Pattern::match_fewer(const char* s, const char* p, const char* item_end) {
  for (;; ++s) {
    if (const char* const end = match(s, item_end + 1)) return end;
    if (!matches_item(s, p, item_end)) return nullptr;
  }
}

// %bxy: a text from x to the y that balances it.
const char* Pattern::match_balanced(const char* s, const char* p) {
  if (pattern_end_ - p < 2) luaL_error(lua_, "unbalanced pattern");
  if (s == subject_end_ || *s != p[0]) return nullptr;
  int open = 1;
  for (const char* at = s + 1; at < subject_end_; ++at) {
    if (*at == p[1]) {
      if (--open == 0) {
        Arena::get().charge_older((at - s) / 4);
        Arena::get().charge_real(cost::kByteScan(static_cast<std::size_t>(at - s)));
        return at + 1;
      }
    } else if (*at == p[0]) {
      ++open;
    }
  }
  Arena::get().charge_older((subject_end_ - s) / 4);
  Arena::get().charge_real(cost::kByteScan(static_cast<std::size_t>(subject_end_ - s)));
  return nullptr;
}

// %1: the same text as an earlier capture.
const char* Pattern::match_capture(const char* s, char digit) {
  const int index = digit - '1';
  if (index < 0 || index >= captures_ || capture_[static_cast<std::size_t>(index)].size == kOpen) {
    luaL_error(lua_, "invalid capture index");
  }
  const Capture& capture = capture_[static_cast<std::size_t>(index)];
  const auto size = static_cast<std::size_t>(capture.size);
  if (static_cast<std::size_t>(subject_end_ - s) < size) return nullptr;
  Arena::get().charge_older(capture.size / 16);
  Arena::get().charge_real(cost::kCopy(size));
  return std::memcmp(capture.start, s, size) == 0 ? s + size : nullptr;
}

const char* Pattern::open_capture(const char* s, const char* p, std::ptrdiff_t size) {
  if (captures_ == kCapturesMax) luaL_error(lua_, "too many captures");
  capture_[static_cast<std::size_t>(captures_++)] = {s, size};
  const char* const end = match(s, p);
  if (end == nullptr) --captures_;
  return end;
}

const char* Pattern::close_capture(const char* s, const char* p) {
  for (int i = captures_; i-- > 0;) {
    Capture& capture = capture_[static_cast<std::size_t>(i)];
    if (capture.size != kOpen) continue;
    capture.size = s - capture.start;
    const char* const end = match(s, p);
    if (end == nullptr) capture.size = kOpen;
    return end;
  }
  luaL_error(lua_, "invalid pattern capture");
  return nullptr;
}

// An item is a character, '.', %x or a set in brackets.
const char* Pattern::end_of_item(const char* p) {
  if (*p == '[') return end_of_set(p);
  if (*p != '%') return p + 1;
  if (p + 1 == pattern_end_) luaL_error(lua_, "malformed pattern (ends with '%%')");
  return p + 2;
}

const char* Pattern::end_of_set(const char* p) {
  const char* const begin = p++;
  if (p != pattern_end_ && *p == '^') ++p;
  do {  // a ']' at the beginning belongs to the set
    if (p == pattern_end_) luaL_error(lua_, "malformed pattern (missing ']')");
    if (*p++ == '%' && p != pattern_end_) ++p;
  } while (p == pattern_end_ || *p != ']');
  Arena::get().charge_inner_work(static_cast<std::size_t>(p - begin) / 16);
  Arena::get().charge_real(cost::kByteScan(static_cast<std::size_t>(p - begin)));
  return p + 1;
}

bool Pattern::matches_item(const char* s, const char* p, const char* item_end) const {
  if (s == subject_end_) return false;
  const auto c = static_cast<unsigned char>(*s);
  switch (*p) {
    case '.':
      return true;
    case '%':
      return is_in_class(c, static_cast<unsigned char>(p[1]));
    case '[':
      return is_in_set(c, p, item_end - 1);
    default:
      return *p == *s;
  }
}

// `p` points to the '[' of a set, `last` to its ']'.
bool Pattern::is_in_set(unsigned char c, const char* p, const char* last) {
  if (last - p >= 32) Arena::get().charge_inner_work(static_cast<std::size_t>(last - p) / 16);
  Arena::get().charge_real(cost::kByteScan(static_cast<std::size_t>(last - p)));
  const bool negated = p[1] == '^';
  if (negated) ++p;
  while (++p < last) {
    if (*p == '%') {
      if (is_in_class(c, static_cast<unsigned char>(*++p))) return !negated;
    } else if (p[1] == '-' && p + 2 < last) {
      if (static_cast<unsigned char>(p[0]) <= c && c <= static_cast<unsigned char>(p[2])) {
        return !negated;
      }
      p += 2;
    } else if (static_cast<unsigned char>(*p) == c) {
      return !negated;
    }
  }
  return negated;
}

void Pattern::push_capture(int index, const char* start, const char* end) const {
  if (index >= captures_) {
    if (index != 0) luaL_error(lua_, "invalid capture index");
    lua_pushlstring(lua_, start, static_cast<std::size_t>(end - start));
    return;
  }
  const Capture& capture = capture_[static_cast<std::size_t>(index)];
  if (capture.size == kOpen) luaL_error(lua_, "unfinished capture");
  if (capture.size == kPosition) {
    lua_pushinteger(lua_, capture.start - subject_ + 1);
  } else {
    lua_pushlstring(lua_, capture.start, static_cast<std::size_t>(capture.size));
  }
}

int Pattern::push_captures(const char* start, const char* end) const {
  const int count = captures_ == 0 && start != nullptr ? 1 : captures_;
  luaL_checkstack(lua_, count, "too many captures");
  for (int i = 0; i < count; ++i) push_capture(i, start, end);
  return count;
}

}  // namespace holdfast::script
