#include "server/audit_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <tuple>

#include "base/journal.hpp"

namespace holdfast::server {
namespace {

// O_APPEND keeps a file that logrotate has truncated free of holes.
constexpr int kAuditFileFlags = O_RDWR | O_APPEND | O_CLOEXEC | O_NOCTTY;

bool is_file_at(int fd, const std::string& path) {
  struct stat own {};
  struct stat named {};
  return ::fstat(fd, &own) == 0 && ::stat(path.c_str(), &named) == 0 &&
         named.st_dev == own.st_dev && named.st_ino == own.st_ino;
}

// A path such as /dev/stdout can't be opened if it leads to a socket, as under systemd, or to a
// pipe of another user. So the process's own outputs are duplicated instead.
storage::Descriptor open_audit_file(const std::string& path, int flags) {
  for (const int output : {STDOUT_FILENO, STDERR_FILENO}) {
    if (is_file_at(output, path)) return storage::Descriptor(::fcntl(output, F_DUPFD_CLOEXEC, 0));
  }
  return storage::Descriptor(::open(path.c_str(), flags, S_IRUSR | S_IWUSR));
}

}  // namespace

AuditFile::Result AuditFile::examine() const {
  std::error_code ignored;
  const auto folder = std::filesystem::absolute(path_, ignored).parent_path();
  const storage::Descriptor file = open_audit_file(path_, kAuditFileFlags);
  if (file.ok() || (errno == ENOENT && ::access(folder.c_str(), W_OK | X_OK) == 0)) return {};
  return error("open");
}

AuditFile::Result AuditFile::follow_path() {
  if (is_file_at(fd(), path_)) return {};
  struct stat own {};
  const bool is_open = ::fstat(fd(), &own) == 0;
  storage::Descriptor file = open_audit_file(path_, kAuditFileFlags | O_CREAT);
  if (!file.ok()) return is_open && own.st_nlink > 0 ? Result() : error("open");
  file_.emplace(std::move(file));
  may_be_torn_ = true;
  is_journal_ = is_journal(fd());
  return {};
}

// The systemd unit makes an error of each line without a priority. The journal removes the prefix.
AuditFile::Result AuditFile::append(std::string_view line) {
  return is_journal_ ? write_all(fmt::format("<6>{}", line)) : write_all(line);
}

// A partly written line is removed. If the file forbids that, the next line begins with a break.
AuditFile::Result AuditFile::write_all(std::string_view line) {
  if (may_be_torn_ && ends_inside_line() && ::write(fd(), "\n", 1) != 1) return error("write");
  may_be_torn_ = false;
  for (std::size_t done = 0; done < line.size();) {
    const ssize_t written = ::write(fd(), line.data() + done, line.size() - done);
    if (written > 0) {
      done += static_cast<std::size_t>(written);
    } else if (written < 0 && errno == EAGAIN) {
      // An inherited output may be non-blocking.
      pollfd output{.fd = fd(), .events = POLLOUT, .revents = 0};
      ::poll(&output, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      auto failure = error("write");
      may_be_torn_ = true;
      if (done > 0 && ends_inside_line())
        std::ignore = ::ftruncate(fd(), ::lseek(fd(), -static_cast<off_t>(done), SEEK_END));
      return failure;
    }
  }
  return {};
}

// A pipe, a socket or a terminal can't be synced, and answers EINVAL.
AuditFile::Result AuditFile::sync() {
  return ::fdatasync(fd()) == 0 || errno == EINVAL ? Result() : error("sync");
}

std::uint64_t AuditFile::spare_bytes() const {
  constexpr std::uint64_t kReserveBytesMax = 8 << 20;
  struct stat file {};
  struct statvfs disk {};
  const bool is_on_disk = ::fstat(fd(), &file) == 0 && S_ISREG(file.st_mode) &&
                          ::fstatvfs(fd(), &disk) == 0 && disk.f_blocks > 0;
  if (!is_on_disk) return UINT64_MAX;
  const std::uint64_t free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  const std::uint64_t size = std::uint64_t{disk.f_blocks} * disk.f_frsize;
  return free - std::min({free, size / 8, kReserveBytesMax});
}

std::unexpected<std::string> AuditFile::error(std::string_view action) const {
  const std::string cause = std::generic_category().message(errno);
  return std::unexpected(fmt::format("can't {} {} (--audit-log): {}", action, path_, cause));
}

bool AuditFile::ends_inside_line() const {
  const off_t size = ::lseek(fd(), 0, SEEK_END);
  char last = '\n';
  return size > 0 && ::pread(fd(), &last, 1, size - 1) == 1 && last != '\n';
}

}  // namespace holdfast::server
