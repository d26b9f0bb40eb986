#pragma once

#include <unistd.h>

#include <utility>

namespace holdfast::storage {

// Owns a file descriptor and closes it in the destructor.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }
  bool ok() const { return fd_ >= 0; }
  // Somebody else closes the descriptor.
  void release() { fd_ = -1; }

 private:
  int fd_;
};

}  // namespace holdfast::storage
