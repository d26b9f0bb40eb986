#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <type_traits>

#include "storage/disk/storage_error.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Thrown when a file is missing, truncated or corrupt.
struct Damage : Failure {
  explicit Damage(const std::string& text) : Failure(text, Kind::kDamaged) {}
  Damage(const std::string& path, std::uint64_t offset, const std::string& reason)
      : Damage(storage::damaged_at(path, offset, reason).message) {}
};

[[noreturn]] void throw_error(const storage::StorageError& error);

// Returns the value, or throws the error of the storage as Damage or another Failure.
template <class T, class Error>
T or_throw(std::expected<T, Error> result) {
  if (!result) throw_error(storage::StorageError(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

class ReadOnlyFile : public storage::File {
 public:
  storage::IoResult<void> write_at(std::uint64_t, std::string_view) final { return refuse(); }
  storage::IoResult<void> allocate(std::uint64_t) final { return refuse(); }
  storage::IoResult<void> sync() final { return refuse(); }

 private:
  static storage::IoResult<void> refuse() {
    return std::unexpected(storage::IoError{storage::IoError::Kind::kPermission, "the snapshot",
                                            "write", "it can only be read"});
  }
};

class BytesFile final : public ReadOnlyFile {
 public:
  explicit BytesFile(std::string bytes) : bytes_(std::move(bytes)) {}

  storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    return offset < bytes_.size() ? bytes_.substr(offset, size) : std::string();
  }
  storage::IoResult<std::uint64_t> size() override { return bytes_.size(); }

 private:
  std::string bytes_;
};

// A Disk that rejects renaming, removing, locking and all changes to directories.
class ReadOnlyDisk : public storage::Disk {
 public:
  storage::IoResult<void> rename(const std::string& from, const std::string&) final {
    return refuse(from);
  }
  storage::IoResult<void> remove(const std::string& path) final { return refuse(path); }
  storage::IoResult<void> make_dir(const std::string& path) final { return refuse(path); }
  storage::IoResult<void> sync_dir(const std::string& dir) final { return refuse(dir); }
  storage::IoResult<std::unique_ptr<storage::Lock>> lock(const std::string& path) final {
    return refuse(path);
  }

 protected:
  static std::unexpected<storage::IoError> refuse(const std::string& path) {
    return std::unexpected(
        storage::IoError{storage::IoError::Kind::kOther, path, "change", "it is not on a disk"});
  }
};

// Creates an unlinked temporary file, so that nothing remains when the process ends. Tries the
// directory `near`, then its parent, then the system's temporary directories. Skips those with less
// free space than `room_bytes`.
storage::SnapshotDraft make_spool(Environment& environment, const std::string& near = {},
                                  std::uint64_t room_bytes = 0);
// Like make_spool(), but falls back to memory if the file can't be created or the disk fills up.
storage::SnapshotDraft make_spool_or_memory(Environment& environment, const std::string& near = {});
// Turns that fallback off, so that the draft's writes fail instead. Ignores any other draft.
void keep_out_of_memory(storage::SnapshotDraft& draft);

// Passes all bytes of the temporary file `draft` to `out`, and shows the progress.
void copy_draft(Environment& environment, storage::SnapshotDraft& draft,
                const std::function<void(std::string_view)>& out);

}  // namespace holdfast::tools
