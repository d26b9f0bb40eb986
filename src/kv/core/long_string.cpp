#include "kv/core/long_string.hpp"

#include <algorithm>
#include <cstring>

#include "base/check.hpp"
#include "base/reserve.hpp"

namespace holdfast::kv {

LongString::LongString(std::string_view bytes, std::size_t capacity)
    : capacity_(std::max(capacity, bytes.size())),
      bytes_(std::make_unique_for_overwrite<char[]>(capacity_)) {
  prefer_huge_pages(data(), capacity_);
  assign(bytes);
}

void LongString::assign(std::string_view bytes) {
  CHECK(bytes.size() <= capacity_);
  if (!bytes.empty()) std::memmove(data(), bytes.data(), bytes.size());
  size_ = bytes.size();
}

void LongString::resize(std::size_t size) {
  if (size > capacity_) *this = LongString(view(), std::max(size, 2 * capacity_));
  if (size > size_) std::memset(data() + size_, 0, size - size_);
  size_ = size;
}

}  // namespace holdfast::kv
