#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "kv/cold/cold_storage.hpp"
#include "kv/store/loaded_values.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "storage/disk/disk.hpp"
#include "storage/disk/disk_reserve.hpp"

namespace holdfast::replica {

// A cold file on a disk. It stays open while the process has enough descriptors, so that its values
// outlive a deleted folder; see storage::File::seal().
class OpenColdFile final : public kv::ColdFile {
 public:
  // `file` is null if the file is missing.
  OpenColdFile(std::uint64_t id, std::shared_ptr<kv::LoadedValues> loaded, std::string path,
               std::unique_ptr<storage::File> file);

  std::expected<std::string, std::string> read(std::uint32_t offset, std::uint32_t length) override;
  void expect_read(std::uint32_t offset, std::uint32_t length) override;
  // Returns null if the file is missing, or was sacrificed. Any thread may call these two.
  std::shared_ptr<storage::File> handle() const;
  void set_handle(std::unique_ptr<storage::File> file);
  const std::string& path() const { return path_; }

  // Only the thread of the ColdFolder uses these fields.
  std::uint64_t bytes = 0;  // of the header and the durable records
  // The file was received from another node, and is kept for a snapshot that may still come. Or it
  // is kept at a start, so that the replay can use its space.
  bool is_spare = false;

 private:
  std::string path_;
  mutable std::mutex mutex_;
  std::shared_ptr<storage::File> file_;
};

// The cold files in DIR/cold. The folder is created with its first file. One file at a time is
// appended to, and all others never change.
// REQUIRES: one thread at a time uses the object, the Disk outlives it and its files, and the
// caller holds the lock of the data folder.
class ColdFolder final : public kv::ColdStorage {
 public:
  using Files = std::map<std::uint64_t, boost::intrusive_ptr<OpenColdFile>>;
  struct Options {
    // A file of this size gets no further records. A small disk lowers it; see file_bytes_on().
    std::uint64_t file_bytes = 64 << 20;
    std::uint64_t directory = 0;  // the id of the data folder
    std::uint64_t seed = 0;       // must be new at each start
  };

  // Returns the size of the files on the disk of `dir`, which is at most `bytes_max`.
  static std::uint64_t file_bytes_on(storage::Disk& disk, const std::string& dir,
                                     std::uint64_t bytes_max);

  ColdFolder(storage::Disk& disk, const std::string& dir, const Options& options);
  // Opens the files that are there, and removes incomplete ones.
  [[nodiscard]] storage::IoResult<void> load();

  kv::ColdFileRef file(std::uint64_t id) override;
  std::expected<std::vector<kv::ColdPlace>, std::string> append(
      std::span<const std::string_view> records) override;
  // Whether append() may use the disk's reserve from now on.
  void allow_reserve(bool is_allowed) { may_use_reserve_ = is_allowed; }
  // Ends the file that is being appended to. The next records begin a new one.
  void seal();
  bool is_appended(const OpenColdFile& file) const { return appended_ == file.id(); }

  // Returns the list for a snapshot that names these files. None of them changes any more.
  std::vector<kv::ListedFile> list(const kv::ColdFiles& files);
  // Returns the files in the list of a snapshot that was loaded. The caller must hold the
  // references as long as that snapshot exists. A file that is too short becomes suspect.
  kv::ColdFiles adopt(std::span<const kv::ListedFile> listed);
  // Opens a file that was put into the folder, in place of any earlier one with its id.
  [[nodiscard]] storage::IoResult<void> open(std::uint64_t id, bool is_spare);

  // Deletes the files that nobody else refers to, except for spare ones.
  void remove_unused();
  // Does the same at a start, unless the disk is full. The replay of the log must write the values
  // of these files again, and the program that fills the disk would take their space first. So they
  // become spare files, and shrink as append() needs their space.
  void remove_unlisted();
  // Deletes a file although stubs or a snapshot may need it.
  void sacrifice(OpenColdFile& file);
  // Creates the folder, unless it exists.
  [[nodiscard]] storage::IoResult<void> make_dir();

  const Files& files() const { return files_; }
  std::uint64_t bytes() const;  // of all files
  std::string path_of(std::uint64_t id) const;
  const Options& options() const { return options_; }
  std::uint64_t free_bytes() const { return disk_->space(data_dir_).free; }
  // The space of removed files that is still being freed.
  std::uint64_t freeing_bytes() const;
  // The space that a write can get: what is free or being freed, and the log's spare files.
  std::uint64_t available_bytes() const;
  std::uint64_t reserve_bytes() const;
  storage::ReserveLoan loan_of_spare_files() const;
  const std::shared_ptr<kv::LoadedValues>& loaded_values() const { return loaded_; }

 private:
  storage::IoResult<void> begin_file();
  bool shrink_unlisted(std::uint64_t bytes);
  storage::IoResult<void> write(storage::File& file, std::uint64_t offset, std::string_view bytes);

  storage::Disk* disk_;
  std::string data_dir_;
  std::string dir_;
  Options options_;
  Prng prng_;
  std::shared_ptr<kv::LoadedValues> loaded_ = std::make_shared<kv::LoadedValues>();
  Files files_;
  std::optional<std::uint64_t> appended_;
  std::vector<std::uint64_t> unlisted_;  // the ids of the files that remove_unlisted() has kept
  bool may_use_reserve_ = false;
};

}  // namespace holdfast::replica
