#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::storage {

// A file operation that the operating system refused.
struct IoError {
  enum class Kind : std::uint8_t {
    kNoSpace,     // the disk or a quota is full; a later attempt may succeed
    kIo,          // the disk failed
    kPermission,  // also on a read-only file system
    kExists,
    kNotFound,
    kLocked,  // another process holds the lock; `detail` names it
    kOther,
    kNoDescriptor,  // the limit of open files is reached; a later attempt may succeed
  };

  Kind kind = Kind::kOther;
  std::string path;
  std::string operation;  // "write", "fdatasync", …
  std::string detail;     // the error message of the operating system

  // Whether the disk and the file are intact, and only space or a descriptor was lacking.
  bool is_shortage() const { return kind == Kind::kNoSpace || kind == Kind::kNoDescriptor; }
  // "OPERATION PATH: DETAIL"
  std::string message() const;
};

template <class T>
using IoResult = std::expected<T, IoError>;

// An open file. The destructor closes it, but does not sync it.
class File {
 public:
  virtual ~File() = default;

  // Returns `size` bytes, or fewer at the end of the file.
  [[nodiscard]] virtual IoResult<std::string> read(std::uint64_t offset, std::size_t size) = 0;
  // These are hints. expect_random_reads() turns the kernel's read-ahead off. expect_read() begins
  // to read a range into the page cache, and does not wait.
  virtual void expect_random_reads() {}
  virtual void expect_read(std::uint64_t /*offset*/, std::size_t /*size*/) {}
  // Writes all of `bytes`. After an error, any part of them may have been written.
  [[nodiscard]] virtual IoResult<void> write_at(std::uint64_t offset, std::string_view bytes) = 0;
  // The same for bytes that lie in several places.
  [[nodiscard]] virtual IoResult<void> write_parts_at(std::uint64_t offset,
                                                      std::span<const std::string_view> parts);
  [[nodiscard]] virtual IoResult<std::uint64_t> size() = 0;
  // Reserves disk space for `size` bytes. If the file is shorter, extends it to `size` with zeros.
  [[nodiscard]] virtual IoResult<void> allocate(std::uint64_t size) = 0;
  // Cuts the file off at `size`, and frees the space of the rest. Not every kind of file can.
  [[nodiscard]] virtual IoResult<void> shrink(std::uint64_t /*size*/) {
    return std::unexpected(IoError{IoError::Kind::kOther, "a file", "truncate", "not supported"});
  }
  // Makes the contents and the size of the file durable. Its name becomes durable with
  // Disk::sync_dir(). An error is final: nobody knows what is on the disk then, and a second call
  // may succeed although the data was not written.
  [[nodiscard]] virtual IoResult<void> sync() = 0;
  // Says that the file is not written or renamed any more. It gives back any space that the file
  // system has reserved behind its end. If descriptors get short, it is closed between reads.
  virtual void seal() {}
  // False if `path` certainly does not name this file any more, because the file or one of its
  // directories was deleted, moved or replaced.
  virtual bool is_at(const std::string& /*path*/) { return true; }
  // Whether a reader may start a thread that reads ahead. The simulator has only one thread.
  virtual bool allows_threads() const { return false; }
};

// A locked file. The destructor releases the lock, and so does the end of the process.
class Lock {
 public:
  virtual ~Lock() = default;
};

enum class OpenMode : std::uint8_t {
  kRead,    // must exist
  kWrite,   // reads and writes; must exist
  kCreate,  // reads and writes; creates an empty file, which replaces an existing one
};

// The file system as the log and the snapshots need it. The server uses PosixDisk, which threads
// may share. The simulator uses a disk in memory that can fail.
class Disk {
 public:
  virtual ~Disk() = default;

  [[nodiscard]] virtual IoResult<std::unique_ptr<File>> open(const std::string& path,
                                                             OpenMode mode) = 0;
  // Renames a file or a directory atomically. A file replaces an existing file `to`. The new name
  // is durable after sync_dir() of its directory.
  [[nodiscard]] virtual IoResult<void> rename(const std::string& from, const std::string& to) = 0;
  [[nodiscard]] virtual IoResult<void> remove(const std::string& path) = 0;
  // Removes a file, if it exists, and syncs its directory. May free the space of a large file in
  // steps, so that the disk stays responsive.
  [[nodiscard]] virtual IoResult<void> remove_durably(const std::string& path);
  // Returns the sorted names of the files and directories in `dir`.
  [[nodiscard]] virtual IoResult<std::vector<std::string>> list(const std::string& dir) = 0;
  // Fails with kExists if a file or directory has this name.
  [[nodiscard]] virtual IoResult<void> make_dir(const std::string& path) = 0;
  // Makes all creations, renames and removals in `dir` durable.
  [[nodiscard]] virtual IoResult<void> sync_dir(const std::string& dir) = 0;
  // Creates the file if necessary. Fails with kLocked if another process holds the lock.
  [[nodiscard]] virtual IoResult<std::unique_ptr<Lock>> lock(const std::string& path) = 0;
  // The size of the file system of `dir`, and how much of it this process may still use, in bytes.
  // Both are UINT64_MAX if they are not known.
  struct Space {
    std::uint64_t size = UINT64_MAX;
    std::uint64_t free = UINT64_MAX;
    // The space of removed files that is not free yet. A write that needs it waits for it.
    std::uint64_t freeing = 0;
    // The unused space that only root or the file system itself may take.
    std::uint64_t withheld = 0;

    std::uint64_t available() const { return free + std::min(freeing, UINT64_MAX - free); }
  };
  virtual Space space(const std::string&) { return {}; }
  // Whether writes to the used blocks of this file need no space, and change no other file.
  virtual bool overwrites_in_place(const std::string& /*path*/) { return true; }
};

// Returns the directory that contains `path`, or "." if `path` is only a name.
std::string parent_dir(const std::string& path);

// Creates a file that is either complete or does not exist after a power loss: writes it under a
// temporary name, syncs it, renames it, and syncs its directory. If `file_bytes` is larger than
// `bytes`, the rest of the file is zeros, with disk space reserved.
[[nodiscard]] IoResult<void> create_durably(Disk& disk, const std::string& path,
                                            std::string_view bytes, std::uint64_t file_bytes = 0);
inline constexpr std::string_view kTemporarySuffix = ".tmp";

}  // namespace holdfast::storage
