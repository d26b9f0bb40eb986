#include "tools/import/input.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "kv/rdb/rdb_reader.hpp"

namespace holdfast::tools::importing {

File File::open(Environment& environment, const std::string& path) {
  File file(environment);
  file.named_.reset(path == "-" ? ::fdopen(::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0), "r")
                                : std::fopen(path.c_str(), "re"));
  if (!file.named_) throw Failure(path + ": " + std::strerror(errno));
  const int descriptor = ::fileno(file.named_.get());
  struct ::stat status {};
  // The shell may have read a part of the standard input.
  file.is_pipe_ = ::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode) ||
                  ::lseek(descriptor, 0, SEEK_CUR) != 0;
  if (!file.is_pipe_) file.size_ = static_cast<std::uint64_t>(status.st_size);
  return file;
}

File File::temporary(Environment& environment) {
  File file(environment);
  file.spool_ = std::make_unique<storage::SnapshotDraft>(make_spool(environment));
  return file;
}

bool File::is_readable(int wait_ms) const {
  if (!is_pipe_) return true;
  pollfd wanted{::fileno(named_.get()), POLLIN, 0};
  return ::poll(&wanted, 1, wait_ms) > 0;
}

std::size_t File::read(std::uint64_t offset, std::span<char> bytes) const {
  constexpr int kWaitMs = 200;
  if (spool_)
    return or_throw(spool_->file().read(offset, bytes.size())).copy(bytes.data(), bytes.size());
  for (const int descriptor = ::fileno(named_.get());; environment_->stop_if_interrupted()) {
    if (!is_readable(kWaitMs)) continue;
    const ssize_t size =
        is_pipe_ ? ::read(descriptor, bytes.data(), bytes.size())
                 : ::pread(descriptor, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (size >= 0) return static_cast<std::size_t>(size);
    if (errno == EINTR || errno == EAGAIN) continue;
    throw Failure(std::string("can't read the input: ") + std::strerror(errno));
  }
}

// It bypasses the draft, which would sync the file.
void File::append(std::string_view bytes) {
  if (const auto done = spool_->file().write_at(size_, bytes); !done) {
    throw Failure("can't write a temporary file (" + done.error().message() +
                  "). The variable TMPDIR chooses another folder");
  }
  size_ += bytes.size();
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

}  // namespace holdfast::tools::importing
