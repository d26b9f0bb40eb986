#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

namespace holdfast::kv {

// The bytes of a long string in the store. Unlike std::string, it has no terminating zero byte.
// That extra byte would push a value of exactly 1, 4 or 16 KiB into the allocator's next size
// class, which is 25% larger.
class LongString {
 public:
  // Copies `bytes` into a buffer of max(capacity, bytes.size()) bytes.
  explicit LongString(std::string_view bytes, std::size_t capacity = 0);

  char* data() { return bytes_.get(); }
  std::string_view view() const { return {bytes_.get(), size_}; }
  std::size_t size() const { return size_; }
  std::size_t capacity() const { return capacity_; }

  // REQUIRES: the bytes fit into the capacity.
  void assign(std::string_view bytes);
  // New bytes are zero. If the capacity must grow, it at least doubles.
  void resize(std::size_t size);

 private:
  std::size_t size_ = 0;
  std::size_t capacity_;
  std::unique_ptr<char[]> bytes_;
};

}  // namespace holdfast::kv
