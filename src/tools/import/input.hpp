#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/files.hpp"
#include "tools/import/input_end.hpp"

// Reads bytes from files, pipes and memory. Errors are thrown as Failure.
namespace holdfast::tools::importing {

// A file or pipe that the user has named, or a temporary file.
class File {
 public:
  static File open(Environment& environment, const std::string& path);  // "-": the standard input
  static File temporary(Environment& environment);  // vanishes when it is closed

  bool is_pipe() const { return is_pipe_; }     // a pipe can be read only once, in order
  std::uint64_t size() const { return size_; }  // zero for a pipe
  // Whether read() would return within this time.
  bool is_readable(int wait_ms) const;
  // Returns the number of bytes read, which is zero only at the end. A pipe ignores `offset`.
  std::size_t read(std::uint64_t offset, std::span<char> bytes) const;
  // REQUIRES: the file is temporary.
  void append(std::string_view bytes);

 private:
  struct Close {
    void operator()(std::FILE* file) const { static_cast<void>(std::fclose(file)); }
  };
  explicit File(Environment& environment) : environment_(&environment) {}

  Environment* environment_;
  std::unique_ptr<std::FILE, Close> named_;  // only its descriptor is used
  std::unique_ptr<storage::SnapshotDraft> spool_;
  std::uint64_t size_ = 0;
  bool is_pipe_ = false;
};

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Returns the number of bytes read, which is zero only at the end.
  virtual std::size_t read(std::span<char> bytes) = 0;
};

class FileSource : public ByteSource {
 public:
  explicit FileSource(const File& file) : file_(file) {}
  std::size_t read(std::span<char> bytes) override;
  std::uint64_t offset() const { return offset_; }

 private:
  const File& file_;
  std::uint64_t offset_ = 0;
};

// A buffered reader for a ByteSource. The views that it returns are valid until it reads again.
class Input {
 public:
  explicit Input(ByteSource& source) : source_(&source) {}
  explicit Input(std::string_view bytes) : unread_(bytes) {}  // `bytes` must outlive this object
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  // Returns at least `size` bytes, or all that are left.
  std::string_view peek(std::size_t size = 1) {
    while (unread_.size() < size && read_more()) {
    }
    return unread_;
  }
  // Whether the unread input begins with `bytes`. Stops reading at the first mismatch, so that it
  // does not wait needlessly for a slow pipe.
  bool starts_with(std::string_view bytes);
  // REQUIRES: peek() has returned at least `size` bytes.
  void skip(std::size_t size) {
    unread_.remove_prefix(size);
    offset_ += size;
  }
  std::uint64_t offset() const { return offset_; }
  // Returns an InputEnd, which can tell whether the input is truncated or corrupt. Returns null
  // until the source has reached EOF without an error.
  const InputEnd* end() const { return source_ == nullptr ? &end_ : nullptr; }

  // end_checksum() returns the RDB checksum of the bytes consumed by skip() since begin_checksum().
  void begin_checksum();
  std::uint64_t end_checksum();

 private:
  bool read_more();
  void update_checksum();

  ByteSource* source_ = nullptr;
  InputEnd end_;
  std::string buffer_;
  std::string_view unread_;
  std::uint64_t offset_ = 0;
  std::optional<std::uint64_t> checksum_;
  std::uint64_t checksum_offset_ = 0;  // checksum_ covers the bytes before this offset
};

// Returns a source that decompresses `input`, or null if the input is not gzip, zstd, xz, bzip2 or
// lz4. Reading from the source may throw TruncatedInput or DamagedInput.
std::unique_ptr<ByteSource> decompressed(Input& input);

struct InputFile {
  std::string name;  // empty if the input is a single file
  File file;
  bool is_named_rdb = false;  // a file named *.rdb counts as truncated if it is empty
};

// Opens a single file, or all files of Redis 7's appendonlydir in order. For the latter, `path` may
// name that folder, its manifest, or its parent. All files are opened up front, because a running
// server may delete them during the import. Throws Failure.
std::vector<InputFile> open_input_files(Environment& environment, const std::string& path);

// Whether `head`, the first bytes of a file, looks like a Holdfast backup.
bool begins_like_backup(std::string_view head);
// Recognizes files that no tool accepts: containers such as tar, and single files out of a Holdfast
// archive or data directory. For these, returns a description with advice, to be printed after "the
// input is". Returns "" for all other files.
std::string describe_container_or_part(std::string_view head);

// Throws Failure if the input begins like something that can't be imported, and says what it is.
void refuse_other_formats(Input& input);

}  // namespace holdfast::tools::importing
