#include "cli/import/input.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "cli/import/terminal.hpp"
#include "kv/rdb/rdb_reader.hpp"

namespace holdfast::cli::importing {
namespace {

std::string temporary_folder() {
  const char* chosen = std::getenv("TMPDIR");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  return ::access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

Failure temporary_file_failure() {
  const std::string cause = std::strerror(errno);
  return Failure("can't write a temporary file in " + temporary_folder() + ": " + cause +
                 ". The variable TMPDIR chooses another folder");
}

}  // namespace

File::File(int descriptor) : descriptor_(descriptor) {
  struct ::stat status {};
  // The shell may have read a part of the standard input.
  is_pipe_ = ::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode) ||
             ::lseek(descriptor, 0, SEEK_CUR) != 0;
}

File::~File() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

File File::open(const std::string& path) {
  const int descriptor = path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                     : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) throw Failure(path + ": " + std::strerror(errno));
  return File(descriptor);
}

File File::temporary() {
  std::string path = temporary_folder() + "/holdfast-import-XXXXXX";
  const int descriptor = ::mkostemp(path.data(), O_CLOEXEC | O_APPEND);
  if (descriptor < 0) throw temporary_file_failure();
  ::unlink(path.c_str());
  return File(descriptor);
}

std::uint64_t File::size() const {
  struct ::stat status {};
  if (is_pipe_ || ::fstat(descriptor_, &status) != 0) return 0;
  return static_cast<std::uint64_t>(status.st_size);
}

std::size_t File::read(std::uint64_t offset, std::span<char> bytes) const {
  constexpr int kWaitMs = 200;
  for (;;) {
    pollfd wanted{descriptor_, POLLIN, 0};
    if (is_pipe_ && ::poll(&wanted, 1, kWaitMs) <= 0) {
      stop_if_interrupted();
      continue;
    }
    const ssize_t size =
        is_pipe_ ? ::read(descriptor_, bytes.data(), bytes.size())
                 : ::pread(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (size >= 0) return static_cast<std::size_t>(size);
    if (errno == EINTR || errno == EAGAIN) continue;
    throw Failure(std::string("can't read the input: ") + std::strerror(errno));
  }
}

void File::append(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t size = ::write(descriptor_, bytes.data(), bytes.size());
    if (size < 0 && errno != EINTR) throw temporary_file_failure();
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  }
}

void File::clear() const {
  if (::ftruncate(descriptor_, 0) != 0) throw temporary_file_failure();
}

std::size_t FileSource::read(std::span<char> bytes) {
  const std::size_t size = file_.read(offset_, bytes);
  offset_ += size;
  return size;
}

bool Input::starts_with(std::string_view bytes) {
  while (unread_.size() < bytes.size() && bytes.starts_with(unread_) && read_more()) {
  }
  return unread_.starts_with(bytes);
}

void Input::begin_checksum() {
  checksum_ = 0;
  checksum_offset_ = offset_;
}

std::uint64_t Input::end_checksum() {
  update_checksum();
  return std::exchange(checksum_, std::nullopt).value_or(0);
}

// The bytes that were skipped since the last call are still in the buffer.
void Input::update_checksum() {
  if (!checksum_) return;
  const std::size_t size = offset_ - std::exchange(checksum_offset_, offset_);
  checksum_ = kv::rdb_checksum({unread_.data() - size, size}, *checksum_);
}

bool Input::read_more() {
  constexpr std::size_t kBlockBytes = 256 << 10;
  if (source_ == nullptr) return false;
  update_checksum();
  const std::size_t kept = unread_.size();
  if (kept > 0) std::memmove(buffer_.data(), unread_.data(), kept);
  buffer_.resize(std::max(buffer_.size(), kept + kBlockBytes));
  unread_ = {buffer_.data(), kept};
  const std::size_t size = source_->read(std::span(buffer_).subspan(kept));
  unread_ = {buffer_.data(), kept + size};
  if (size == 0) source_ = nullptr;  // a terminal would be read again after its end
  return size > 0;
}

}  // namespace holdfast::cli::importing
