#include "storage/disk/posix_disk.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <system_error>
#include <tuple>
#include <utility>

#include "storage/disk/open_files.hpp"

namespace holdfast::storage {
namespace {

constexpr std::size_t kShortReadBytesMax = 64 << 10;
// A file may take this much more than its length for its last block and its extents.
constexpr off_t kUsualOverheadBytes = 64 << 10;

IoError::Kind kind_of(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT:
      return IoError::Kind::kNoSpace;
    case EIO:
      return IoError::Kind::kIo;
    case EACCES:
    case EPERM:
    case EROFS:
      return IoError::Kind::kPermission;
    case EEXIST:
      return IoError::Kind::kExists;
    case ENOENT:
      return IoError::Kind::kNotFound;
    case EMFILE:
    case ENFILE:
      return IoError::Kind::kNoDescriptor;
    default:
      return IoError::Kind::kOther;
  }
}

std::unexpected<IoError> failed(int error, const std::string& path, const char* operation) {
  std::string detail = std::generic_category().message(error);
  if (error == EMFILE) detail = "the limit of open files is reached";
  return std::unexpected(IoError{kind_of(error), path, operation, std::move(detail)});
}

// Calls `operation`. If it finds the disk full, calls it again when all removed files are freed.
template <class Operation>
auto with_freed_space(Reclaimer& reclaimer, const Operation& operation) {
  auto done = operation();
  if (done || done.error().kind != IoError::Kind::kNoSpace) return done;
  reclaimer.finish();
  return operation();
}

class PosixFile final : public File {
 public:
  PosixFile(Descriptor fd, std::string path, Reclaimer& reclaimer)
      : fd_(std::move(fd), std::move(path)), reclaimer_(reclaimer) {}

  bool allows_threads() const override { return true; }

  IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    // A long read allocates no more memory than the file has bytes, whatever `size` is. A short one
    // skips the system call that asks for the file's size.
    if (size > kShortReadBytesMax) {
      const auto end = this->size();
      if (!end) return std::unexpected(end.error());
      size = std::min<std::size_t>(size, *end > offset ? *end - offset : 0);
    }
    std::string bytes;
    const auto done = call("read", [&](int fd) {
      int error = 0;
      bytes.resize_and_overwrite(size, [&](char* to, std::size_t) {
        std::size_t filled = 0;
        while (filled < size && error == 0) {
          const auto n = ::pread(fd, to + filled, size - filled, as_off(offset + filled));
          if (n == 0) break;
          if (n > 0) {
            filled += static_cast<std::size_t>(n);
          } else if (errno != EINTR) {
            error = errno;
          }
        }
        return filled;
      });
      return error;
    });
    if (!done) return std::unexpected(done.error());
    return bytes;
  }

  void expect_random_reads() override { advise(0, 0, POSIX_FADV_RANDOM); }
  void expect_read(std::uint64_t offset, std::size_t size) override {
    advise(offset, size, POSIX_FADV_WILLNEED);
  }

  IoResult<void> write_at(std::uint64_t offset, std::string_view bytes) override {
    const auto write_rest = [&](int fd) {
      while (!bytes.empty()) {
        const auto n = ::pwrite(fd, bytes.data(), bytes.size(), as_off(offset));
        if (n >= 0) {
          bytes.remove_prefix(static_cast<std::size_t>(n));
          offset += static_cast<std::uint64_t>(n);
        } else if (errno != EINTR) {
          return errno;
        }
      }
      return 0;
    };
    return with_freed_space(reclaimer_, [&] { return call("write", write_rest); });
  }

  IoResult<void> write_parts_at(std::uint64_t offset,
                                std::span<const std::string_view> parts) override {
    std::vector<iovec> places;
    for (const std::string_view part : parts.first(std::min<std::size_t>(parts.size(), IOV_MAX))) {
      places.push_back({const_cast<char*>(part.data()), part.size()});
    }
    std::size_t written = 0;
    auto begun = call("write", [&](int fd) {
      const auto n = ::pwritev(fd, places.data(), static_cast<int>(places.size()), as_off(offset));
      written = static_cast<std::size_t>(std::max<ssize_t>(n, 0));
      return n >= 0 || errno == EINTR ? 0 : errno;
    });
    if (!begun && begun.error().kind != IoError::Kind::kNoSpace) return begun;
    // The rest of a short write, or of one that has found the disk full.
    for (const std::string_view part : parts) {
      const std::size_t skipped = std::min(written, part.size());
      written -= skipped;
      if (skipped < part.size()) {
        if (auto done = write_at(offset + skipped, part.substr(skipped)); !done) return done;
      }
      offset += part.size();
    }
    return {};
  }

  IoResult<std::uint64_t> size() override {
    struct stat status {};
    const auto done = call("fstat", [&](int fd) { return error_of(::fstat(fd, &status)); });
    if (!done) return std::unexpected(done.error());
    return static_cast<std::uint64_t>(status.st_size);
  }

  IoResult<void> allocate(std::uint64_t size) override {
    const auto allocate_all = [&](int fd) {
      int error = 0;
      do {
        error = ::posix_fallocate(fd, 0, as_off(size));
      } while (error == EINTR);
      return error;
    };
    return with_freed_space(reclaimer_, [&] { return call("allocate", allocate_all); });
  }

  IoResult<void> shrink(std::uint64_t size) override {
    return call("truncate", [&](int fd) { return error_of(::ftruncate(fd, as_off(size))); });
  }

  IoResult<void> sync() override {
    return call("fdatasync", [](int fd) { return error_of(::fdatasync(fd)); });
  }

  // XFS reserves as much again behind the end of a growing file. It keeps that space while the file
  // is open, and after a crash. The path is truncated, because the descriptor may be read-only.
  void seal() override {
    struct stat status {};
    const char* path = fd_.path().c_str();
    if (is_at(fd_.path()) && ::stat(path, &status) == 0 &&
        status.st_blocks * S_BLKSIZE > status.st_size + kUsualOverheadBytes) {
      std::ignore = ::truncate(path, status.st_size);
    }
    fd_.seal();
  }

  bool is_at(const std::string& path) override { return fd_.is_at(path); }

 private:
  static off_t as_off(std::uint64_t offset) { return static_cast<off_t>(offset); }
  static int error_of(int result) { return result == 0 ? 0 : errno; }

  // Calls `use` with the descriptor. `use` must return zero or an errno.
  template <class Use>
  IoResult<void> call(const char* operation, const Use& use) {
    const auto lease = fd_.lease();
    if (!lease) return failed(lease.error(), fd_.path(), "open");
    if (const int error = use(lease->get())) return failed(error, fd_.path(), operation);
    return {};
  }

  void advise(std::uint64_t offset, std::size_t size, int advice) {
    if (const auto lease = fd_.lease())
      ::posix_fadvise(lease->get(), as_off(offset), as_off(size), advice);
  }

  FileDescriptor fd_;
  Reclaimer& reclaimer_;
};

class PosixLock final : public Lock {
 public:
  explicit PosixLock(Descriptor fd) : fd_(std::move(fd)) {}

 private:
  Descriptor fd_;
};

// Returns who holds the lock: its holder has written its process id into the lock file.
std::string holder_of(int fd) {
  char text[32];
  const auto n = ::pread(fd, text, sizeof(text), 0);
  std::string_view pid(text, n > 0 ? static_cast<std::size_t>(n) : 0);
  pid = pid.substr(0, pid.find('\n'));
  const bool number =
      !pid.empty() && std::ranges::all_of(pid, [](char c) { return c >= '0' && c <= '9'; });
  return number ? "held by process " + std::string(pid) : "held by another process";
}

void write_holder(int fd) {
  // Errors are ignored, because the process id is only used in an error message.
  const std::string pid = std::to_string(::getpid()) + "\n";
  if (::ftruncate(fd, 0) == 0) (void)!::pwrite(fd, pid.data(), pid.size(), 0);
}

}  // namespace

IoResult<std::unique_ptr<File>> PosixDisk::open(const std::string& path, OpenMode mode) {
  int flags = 0;
  switch (mode) {
    case OpenMode::kRead:
      flags |= O_RDONLY;
      break;
    case OpenMode::kWrite:
      flags |= O_RDWR;
      break;
    case OpenMode::kCreate:
      // The file must be a new one: in a folder such as /tmp, somebody else may have put a file or
      // a link in its place.
      if (auto removed = remove(path);
          !removed && removed.error().kind != IoError::Kind::kNotFound) {
        return std::unexpected(removed.error());
      }
      flags |= O_RDWR | O_CREAT | O_EXCL;
      break;
  }
  return with_freed_space(reclaimer_, [&]() -> IoResult<std::unique_ptr<File>> {
    auto fd = open_descriptor(path, flags);
    if (!fd) return failed(fd.error(), path, "open");
    return std::make_unique<PosixFile>(std::move(*fd), path, reclaimer_);
  });
}

IoResult<void> PosixDisk::rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return failed(errno, from, "rename");
  return {};
}

IoResult<void> PosixDisk::remove(const std::string& path) {
  if (::unlink(path.c_str()) != 0) return failed(errno, path, "remove");
  return {};
}

IoResult<void> PosixDisk::remove_durably(const std::string& path) {
  // The open file keeps its disk space after the removal, so that it can be freed in steps. That
  // must not begin before the removal is durable: on a file system without a journal, a power loss
  // could bring back a shortened file. A file that can't be opened is removed as usual.
  auto file = open_descriptor(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK);
  struct stat status {};
  if (!file || ::fstat(file->get(), &status) != 0 || !S_ISREG(status.st_mode))
    return Disk::remove_durably(path);
  const auto bytes = static_cast<std::uint64_t>(status.st_size);
  reclaimer_.announce(bytes);
  auto done = Disk::remove_durably(path);
  // A file that has another name (hard link) is still in use.
  if (done && ::fstat(file->get(), &status) == 0 && status.st_nlink == 0) {
    reclaimer_.free_space(std::move(*file), bytes);
  } else {
    reclaimer_.withdraw(bytes);
  }
  return done;
}

IoResult<std::vector<std::string>> PosixDisk::list(const std::string& dir) {
  auto fd = open_descriptor(dir, O_RDONLY | O_DIRECTORY);
  if (!fd) return failed(fd.error(), dir, "list");
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(fd->get()), ::closedir);
  if (!stream) return failed(errno, dir, "list");
  fd->release();
  std::vector<std::string> names;
  for (;;) {
    errno = 0;
    const dirent* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  if (errno != 0) return failed(errno, dir, "list");
  std::ranges::sort(names);
  return names;
}

IoResult<void> PosixDisk::make_dir(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) != 0) return failed(errno, path, "create directory");
  return {};
}

IoResult<void> PosixDisk::sync_dir(const std::string& dir) {
  const auto fd = open_descriptor(dir, O_RDONLY | O_DIRECTORY);
  if (!fd) return failed(fd.error(), dir, "open");
  if (::fsync(fd->get()) != 0) return failed(errno, dir, "fsync");
  return {};
}

IoResult<std::unique_ptr<Lock>> PosixDisk::lock(const std::string& path) {
  auto fd = open_descriptor(path, O_RDWR | O_CREAT | O_NOFOLLOW);
  if (!fd) return failed(fd.error(), path, "open");
  if (::flock(fd->get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return failed(errno, path, "lock");
    return std::unexpected(IoError{IoError::Kind::kLocked, path, "lock", holder_of(fd->get())});
  }
  write_holder(fd->get());
  return std::make_unique<PosixLock>(std::move(*fd));
}

Disk::Space PosixDisk::space(const std::string& dir) {
  // In this order, bytes that become free meanwhile are counted twice, and are never missed.
  const std::uint64_t freeing = reclaimer_.bytes();
  struct statvfs status {};
  if (::statvfs(dir.c_str(), &status) != 0) return {};
  Space space = space_of(status);
  space.freeing = freeing;
  return space;
}

bool PosixDisk::overwrites_in_place(const std::string& path) {
  constexpr std::uint32_t kBtrfs = 0x9123683e;
  constexpr std::uint32_t kZfs = 0x2fc12fc1;
  constexpr std::uint32_t kBcachefs = 0xca451a4e;
  struct stat file {};
  struct statfs mount {};
  if (::lstat(path.c_str(), &file) != 0 || ::statfs(path.c_str(), &mount) != 0) return false;
  const auto type = static_cast<std::uint32_t>(mount.f_type);
  const bool copies_on_write = type == kBtrfs || type == kZfs || type == kBcachefs;
  return S_ISREG(file.st_mode) && file.st_nlink == 1 && !copies_on_write;
}

Disk::Space space_of(const struct statvfs& status) {
  const std::uint64_t block = status.f_frsize != 0 ? status.f_frsize : status.f_bsize;
  // ramfs, tmpfs without a limit and many FUSE file systems report zeros.
  if (block == 0 || status.f_blocks == 0) return {};
  // Others report the largest number for "unlimited".
  const auto bytes = [&](std::uint64_t blocks) {
    return blocks > UINT64_MAX / block ? UINT64_MAX : blocks * block;
  };
  return {.size = bytes(status.f_blocks),
          .free = bytes(status.f_bavail),
          .withheld = bytes(status.f_bfree - std::min(status.f_bfree, status.f_bavail))};
}

}  // namespace holdfast::storage
