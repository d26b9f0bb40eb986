#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/descriptor.hpp"
#include "tools/bucket/upload.hpp"
#include "tools/common/files.hpp"
#include "tools/import/input.hpp"

// Reads and writes backups and exports in files, pipes and the standard streams, and handles file
// ownership. Errors are thrown as Failure.
namespace holdfast::tools {

// The place to which a command writes: a file, or a stream such as "-", a pipe, a device or an
// object in a bucket.
class BackupOutput {
 public:
  BackupOutput(Environment& environment, const std::string& path);

  const std::string& name() const { return name_; }
  bool is_stream() const { return stream_ || upload_; }
  bool is_terminal() const;

  // Renames the finished temporary file `draft` to the output's name, or copies it to the stream.
  void deliver(storage::SnapshotDraft& draft) const;

  // Calls `write_all`, which writes the whole output, of probably no more than `estimate` bytes.
  // For a bucket, it may be called again; see bucket::Upload::fill().
  void fill(std::uint64_t estimate, const std::function<void()>& write_all) const;

  // These write directly to the stream, without a temporary file. REQUIRES: is_stream().
  void write(std::string_view bytes) const;
  void finish() const;

 private:
  Environment& environment_;
  std::string name_;
  std::optional<storage::Descriptor> stream_;
  std::unique_ptr<bucket::Upload> upload_;
};

// A backup that can be read several times. A stream, such as "-" or a pipe, is copied to a
// temporary file (the spool), and a compressed file is unpacked into one. Files that are not
// backups are rejected.
class BackupInput {
 public:
  // `spool_near` is the preferred folder for the temporary file; see make_spool().
  BackupInput(Environment& environment, const std::string& path,
              const std::string& spool_near = {});

  const std::string& name() const { return name_; }
  storage::File& file() { return spool_ ? spool_->file() : *file_; }

 private:
  void fill_spool(importing::Input& input);

  std::string name_;
  std::unique_ptr<storage::File> file_;
  std::optional<storage::SnapshotDraft> spool_;
};

// Runs `work`, which creates files in `dir`, and then gives these files to the owner of `dir`.
// Otherwise a run under sudo would leave files that only root can use. If `dir` does not exist, the
// owner of its parent is used. Throws Failure beforehand if this process can't change the
// ownership.
void write_for_owner(Environment& environment, const std::string& dir,
                     const std::function<void()>& work);

// Throws Failure if the file belongs to another user, who would lose access if we replaced it.
void expect_own_file(const std::string& path);

}  // namespace holdfast::tools
