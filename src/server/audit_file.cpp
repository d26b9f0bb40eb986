#include "server/audit_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <tuple>

namespace holdfast::server {
namespace {

// O_APPEND keeps a file that logrotate has truncated free of holes.
constexpr int kAuditFileFlags = O_RDWR | O_APPEND | O_CLOEXEC | O_NOCTTY;

}  // namespace

AuditFile::Result AuditFile::examine() const {
  std::error_code ignored;
  const auto folder = std::filesystem::absolute(path_, ignored).parent_path();
  const storage::Descriptor file(::open(path_.c_str(), kAuditFileFlags));
  if (file.ok() || (errno == ENOENT && ::access(folder.c_str(), W_OK | X_OK) == 0)) return {};
  return error("open");
}

AuditFile::Result AuditFile::follow_path() {
  struct stat own {};
  struct stat named {};
  const bool is_open = ::fstat(fd(), &own) == 0;
  if (is_open && ::stat(path_.c_str(), &named) == 0 && named.st_dev == own.st_dev &&
      named.st_ino == own.st_ino)
    return {};
  storage::Descriptor file(::open(path_.c_str(), kAuditFileFlags | O_CREAT, S_IRUSR | S_IWUSR));
  if (!file.ok()) return is_open && own.st_nlink > 0 ? Result() : error("open");
  file_.emplace(std::move(file));
  may_be_torn_ = true;
  return {};
}

// A partly written line is removed. If the file forbids that, the next line begins with a break.
AuditFile::Result AuditFile::append(std::string_view line) {
  if (may_be_torn_ && ends_inside_line() && ::write(fd(), "\n", 1) != 1) return error("write");
  may_be_torn_ = false;
  for (std::size_t done = 0; done < line.size();) {
    const ssize_t written = ::write(fd(), line.data() + done, line.size() - done);
    if (written > 0) {
      done += static_cast<std::size_t>(written);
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

// A pipe or a terminal can't be synced, and answers EINVAL.
AuditFile::Result AuditFile::sync() {
  return ::fdatasync(fd()) == 0 || errno == EINVAL ? Result() : error("sync");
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
