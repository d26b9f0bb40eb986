#include "base/reserve.hpp"

#include <sys/mman.h>

#include <cstdint>

namespace holdfast {

constexpr std::uintptr_t kHugePage = 2 << 20;

void reserve(std::string& text, std::size_t bytes) {
  if (bytes <= text.capacity()) return;
  if (bytes < 2 * kHugePage) return text.reserve(bytes);
  std::string larger;
  larger.reserve(bytes);
  prefer_huge_pages(larger.data(), bytes);
  larger += text;
  text.swap(larger);
}

void prefer_huge_pages(char* block, std::size_t bytes) {
  if (bytes < 2 * kHugePage) return;
  const auto begin = reinterpret_cast<std::uintptr_t>(block);
  const std::uintptr_t first = (begin + kHugePage - 1) / kHugePage * kHugePage;
  const std::uintptr_t end = (begin + bytes) / kHugePage * kHugePage;
  // An error only means that the string gets small pages.
  if (end > first) ::madvise(block + (first - begin), end - first, MADV_HUGEPAGE);
}

}  // namespace holdfast
