#include "server/mapped_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "base/checksum.hpp"
#include "base/prng.hpp"

namespace holdfast::server {

// The blocks are allocated in advance, because a store into a hole on a full disk raises SIGBUS.
MappedFile::MappedFile(const std::string& path, std::size_t size) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  int error = fd < 0 ? errno : ::posix_fallocate(fd, 0, static_cast<off_t>(size));
  if (error == 0) {
    void* memory = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED) {
      error = errno;
    } else {
      bytes_ = {static_cast<char*>(memory), size};
    }
  }
  if (fd >= 0) ::close(fd);
  if (error != 0) error_ = std::generic_category().message(error);
}

MappedFile::~MappedFile() {
  if (!bytes_.empty()) ::munmap(bytes_.data(), bytes_.size());
}

std::uint64_t boot_id() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return (id.empty() ? random_number() : checksum(id)) | 1;
}

}  // namespace holdfast::server
