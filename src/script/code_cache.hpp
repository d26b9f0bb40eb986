#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::script {

// An LRU cache of compiled code. No result may depend on its contents, because they differ between
// nodes. The most recently used item is kept even if it alone exceeds the limits.
template <class Code>
class CodeCache {
 public:
  using Pointer = std::shared_ptr<const Code>;

  explicit CodeCache(std::size_t count_max = SIZE_MAX) : count_max_(count_max) {}

  void set_bytes_max(std::size_t bytes) {
    bytes_max_ = bytes;
    trim();
  }
  std::size_t bytes() const { return bytes_; }

  Pointer find(std::string_view name) {
    const auto found = items_.find(name);
    if (found == items_.end()) return nullptr;
    found->second.last_use = ++uses_;
    return found->second.code;
  }
  void add(std::string_view name, Pointer code, std::size_t bytes) {
    erase(name);
    items_.emplace(name, Item{std::move(code), bytes, ++uses_});
    bytes_ += bytes;
    trim();
  }
  void erase(std::string_view name) {
    const auto found = items_.find(name);
    if (found == items_.end()) return;
    bytes_ -= found->second.bytes;
    items_.erase(found);
  }
  void clear() {
    items_.clear();
    bytes_ = 0;
  }

 private:
  struct Item {
    Pointer code;
    std::size_t bytes = 0;
    std::uint64_t last_use = 0;
  };

  // Evicts the least recently used eighth of the items at a time, so that sorting is rare.
  void trim() {
    while (items_.size() > 1 && (bytes_ > bytes_max_ || items_.size() > count_max_)) {
      std::vector<std::pair<std::uint64_t, std::string_view>> by_use;
      by_use.reserve(items_.size());
      for (const auto& [name, item] : items_) by_use.emplace_back(item.last_use, name);
      std::ranges::sort(by_use);
      for (std::size_t i = 0; i <= by_use.size() / 8; ++i) erase(by_use[i].second);
    }
  }

  std::map<std::string, Item, std::less<>> items_;
  std::size_t count_max_;
  std::size_t bytes_max_ = SIZE_MAX;
  std::size_t bytes_ = 0;
  std::uint64_t uses_ = 0;
};

}  // namespace holdfast::script
