#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

// Reads bytes from files, pipes and memory. Errors are thrown as Failure.
namespace holdfast::cli::importing {

// An open file or pipe.
class File {
 public:
  static File open(const std::string& path);  // "-" is the standard input
  // Makes a file without a name in $TMPDIR, or in /var/tmp, which unlike /tmp is never memory.
  static File temporary();
  ~File();
  File(File&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)), is_pipe_(other.is_pipe_) {}
  File& operator=(File&& other) noexcept {
    std::swap(descriptor_, other.descriptor_);
    is_pipe_ = other.is_pipe_;
    return *this;
  }

  bool is_pipe() const { return is_pipe_; }  // it can be read only once, in order
  std::uint64_t size() const;                // zero for a pipe
  // Returns the number of bytes read, which is zero only at the end. A pipe ignores `offset`.
  std::size_t read(std::uint64_t offset, std::span<char> bytes) const;
  // These two are for temporary files.
  void append(std::string_view bytes) const;
  void clear() const;

 private:
  explicit File(int descriptor);

  int descriptor_;
  bool is_pipe_ = true;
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

// A buffer in front of a source. The views that it returns are valid until it reads again.
class Input {
 public:
  explicit Input(ByteSource& source) : source_(&source) {}
  explicit Input(std::string_view bytes) : unread_(bytes) {}  // they must outlive the object
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  // Returns at least `size` bytes, or all that are left.
  std::string_view peek(std::size_t size = 1) {
    while (unread_.size() < size && read_more()) {
    }
    return unread_;
  }
  // Reads no more than is needed for the answer, so it does not wait for a slow pipe.
  bool starts_with(std::string_view bytes);
  // REQUIRES: peek() has returned so many bytes.
  void skip(std::size_t size) {
    unread_.remove_prefix(size);
    offset_ += size;
  }
  std::uint64_t offset() const { return offset_; }

  // end_checksum() returns the RDB checksum of all bytes that were skipped between the two calls.
  void begin_checksum();
  std::uint64_t end_checksum();

 private:
  bool read_more();
  void update_checksum();

  ByteSource* source_ = nullptr;
  std::string buffer_;
  std::string_view unread_;
  std::uint64_t offset_ = 0;
  std::optional<std::uint64_t> checksum_;
  std::uint64_t checksum_offset_ = 0;  // checksum_ covers the bytes before it
};

}  // namespace holdfast::cli::importing
