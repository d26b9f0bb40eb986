#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast {

// A queue of very many bytes. Its memory comes directly from the operating system, and goes back
// there while the bytes are taken. Memory from malloc() would either stay with the process, or be
// returned all at once, which takes milliseconds.
class PageBuffer {
 public:
  PageBuffer() = default;
  PageBuffer(const PageBuffer&) = delete;
  PageBuffer& operator=(const PageBuffer&) = delete;
  ~PageBuffer();

  std::size_t size() const { return end_ - begin_; }
  // Throws std::bad_alloc if there is no memory.
  void append(std::string_view bytes);
  // Moves the first bytes to the end of `out`, at most `bytes_max`. Returns their number.
  std::size_t take(std::size_t bytes_max, std::string& out);

 private:
  char* pages_ = nullptr;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace holdfast
