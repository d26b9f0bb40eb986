#pragma once

#include <cstdint>
#include <span>
#include <string>

namespace holdfast::server {

// A file that is mapped into memory. A store into the memory survives a crash of the process.
class MappedFile {
 public:
  // Creates the file if it is missing, and allocates `size` bytes for it. If that fails, bytes() is
  // empty, and error() says why.
  MappedFile(const std::string& path, std::size_t size);
  ~MappedFile();
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  std::span<char> bytes() const { return bytes_; }
  const std::string& error() const { return error_; }

 private:
  std::span<char> bytes_;
  std::string error_;
};

// Returns a number that differs after each boot of the machine, and is never zero. If the kernel
// does not tell, it differs at each call.
std::uint64_t boot_id();

}  // namespace holdfast::server
