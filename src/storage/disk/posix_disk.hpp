#pragma once

#include <sys/statvfs.h>

#include "storage/disk/disk.hpp"
#include "storage/disk/reclaimer.hpp"

namespace holdfast::storage {

// The file system of the operating system. Only the owner may access new files and directories.
// REQUIRES: a file is not written after its PosixDisk was destroyed.
class PosixDisk final : public Disk {
 public:
  IoResult<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override;
  IoResult<void> rename(const std::string& from, const std::string& to) override;
  IoResult<void> remove(const std::string& path) override;
  IoResult<void> remove_durably(const std::string& path) override;
  IoResult<std::vector<std::string>> list(const std::string& dir) override;
  IoResult<void> make_dir(const std::string& path) override;
  IoResult<void> sync_dir(const std::string& dir) override;
  IoResult<std::unique_ptr<Lock>> lock(const std::string& path) override;
  Space space(const std::string& dir) override;
  bool overwrites_in_place(const std::string& path) override;

 private:
  Reclaimer reclaimer_;
};

// Interprets the answer of statvfs(). A file system without any blocks does not know its size.
Disk::Space space_of(const struct statvfs& status);

}  // namespace holdfast::storage
