#include "kv/core/glob.hpp"

#include <algorithm>
#include <string>

#include "base/work_meter.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

char take(std::string_view& rest) {
  const char c = rest.front();
  rest.remove_prefix(1);
  return c;
}

}  // namespace

std::optional<Glob> Glob::parse(std::string_view pattern, Case letters) {
  if (pattern.size() > kBytesMax) return std::nullopt;
  if (letters == Case::kExact) return Glob(pattern);
  Glob glob(lower_case(pattern));
  for (char c = 'A'; c <= 'Z'; ++c) {
    std::copy_n(&glob.listed_[glob.row_of(lower(c))], glob.words_, &glob.listed_[glob.row_of(c)]);
  }
  return glob;
}

Glob::Glob(std::string_view pattern)
    : words_(pattern.size() / kWordBits + 1), listed_(256 * words_) {
  count_work(Effort::kGlobParsing, 2 * pattern.size());
  while (!pattern.empty()) {
    if (pattern.front() == '*') {
      mark(stars_.data());
      take(pattern);
    } else {
      add_element(pattern);
      ++size_;
    }
  }
}

void Glob::add_element(std::string_view& rest) {
  const char first = take(rest);
  if (first == '?') return mark(inverted_.data());
  if (first == '[') return add_class(rest);
  list(first == '\\' && !rest.empty() ? take(rest) : first);
}

// Adds a class whose '[' has been removed. As in Redis, its ']' may be missing.
void Glob::add_class(std::string_view& rest) {
  if (rest.starts_with('^')) {
    mark(inverted_.data());
    take(rest);
  }
  while (!rest.empty() && rest.front() != ']') {
    if (rest.front() == '\\' && rest.size() >= 2) {
      take(rest);
      list(take(rest));
    } else if (rest.size() >= 3 && rest[1] == '-') {
      const int last = std::max(rest[0], rest[2]);
      count_work(Effort::kGlobMatch, static_cast<std::uint64_t>(last - std::min(rest[0], rest[2])));
      for (int c = std::min(rest[0], rest[2]); c <= last; ++c) list(static_cast<char>(c));
      rest.remove_prefix(3);
    } else {
      list(take(rest));
    }
  }
  if (!rest.empty()) take(rest);
}

bool Glob::matches(std::string_view text) const {
  const std::size_t last = size_ / kWordBits;
  const Word all = Word{1} << size_ % kWordBits;  // in the last word: all elements match
  Bits matched{1};                                // zero elements match the empty text
  std::size_t read = 0;
  for (const char c : text) {
    ++read;
    const Word* const listed = &listed_[row_of(c)];
    Word any = 0;
    Word carry = 0;
    for (std::size_t i = 0; i <= last; ++i) {
      const Word advancing = matched[i] & (listed[i] ^ inverted_[i]);
      matched[i] = advancing << 1 | carry | (matched[i] & stars_[i]);
      carry = advancing >> (kWordBits - 1);
      any |= matched[i];
    }
    if (any == 0) break;
    // A '*' at the end matches the rest.
    if ((matched[last] & stars_[last] & all) != 0) break;
  }
  count_work(Effort::kGlobMatch, read * (last + 2));
  return (matched[last] & all) != 0;
}

}  // namespace holdfast::kv
