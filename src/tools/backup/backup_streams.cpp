#include "tools/backup/backup_streams.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "tools/backup/backup_parts.hpp"
#include "tools/backup/file_kinds.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools {

namespace {

[[noreturn]] void fail_with_errno(std::string_view action, const std::string& name) {
  throw Failure(fmt::format("can't {} {}: {}", action, name, std::strerror(errno)));
}

std::filesystem::file_type type_of_path(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::status(path, unknown).type();
}

bool is_pipe_or_device(const std::string& path) {
  using enum std::filesystem::file_type;
  const auto type = type_of_path(path);
  return type == fifo || type == character || type == socket;
}

// Whether the path is a symlink to an open descriptor. Such a path must be written directly, even
// if it leads to a regular file. The usual rename of a temporary file would replace the symlink.
bool names_a_descriptor(const std::string& path) {
  return path == "/dev/stderr" || path.starts_with("/dev/fd/") ||
         path.starts_with("/proc/self/fd/");
}

// Returns whether a failed read() or write() may be retried. On EAGAIN, first waits for `event`.
bool may_repeat(int stream, short event) {
  pollfd waited{.fd = stream, .events = event, .revents = 0};
  if (errno == EAGAIN && ::poll(&waited, 1, -1) >= 0) return true;
  return errno == EINTR;
}

// Transfers `path` and all files below it from root to the user `owner`. `name` is `path` relative
// to the open directory `parent`. Symlinks are not followed, because that user could have planted a
// symlink to gain ownership of other files.
bool give_away(storage::Disk& disk, int parent, const std::string& name, const std::string& path,
               const struct stat& owner) {
  const int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW;
  const storage::Descriptor file(::openat(parent, name.c_str(), flags));
  struct stat status {};
  if (!file.ok() || ::fstat(file.get(), &status) != 0) return errno == ENOENT || errno == ELOOP;
  if (S_ISDIR(status.st_mode)) {
    for (const std::string& inner : disk.list(path).value_or(std::vector<std::string>())) {
      if (!give_away(disk, file.get(), inner, fmt::format("{}/{}", path, inner), owner))
        return false;
    }
  }
  if (status.st_uid != 0 || (!S_ISDIR(status.st_mode) && status.st_nlink > 1)) return true;
  return ::fchown(file.get(), owner.st_uid, owner.st_gid) == 0 && ::fsync(file.get()) == 0;
}

// Gives a data folder to `owner`. Only Holdfast's own files are changed, so that a mistyped path
// does not give unrelated files away.
bool give_folder_away(storage::Disk& disk, const std::string& dir, const struct stat& owner) {
  const storage::Descriptor folder(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder.ok() || ::faccessat(folder.get(), "lock", F_OK, 0) != 0) return true;
  for (const char* name : {"identity", "lock", "log", "snapshot"}) {
    if (!give_away(disk, folder.get(), name, fmt::format("{}/{}", dir, name), owner)) return false;
  }
  return true;
}

std::string advise_sudo(const std::string& path, const struct stat& owner) {
  return fmt::format(
      "{0} belongs to user {1}, who can't use files that this user creates. Run the command with "
      "`sudo -u '#{1}'`",
      path, owner.st_uid);
}

class StreamSource final : public importing::ByteSource {
 public:
  StreamSource(const std::string& path, std::string name)
      : stream_(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                            : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY)),
        name_(std::move(name)) {
    if (!stream_.ok()) fail_with_errno("read", name_);
    if (::isatty(stream_.get()) != 0) {
      throw Failure(name_ + " is a terminal; pipe a backup into the command, or name a file");
    }
  }

  std::size_t read(std::span<char> bytes) override {
    for (;;) {
      const ssize_t size = ::read(stream_.get(), bytes.data(), bytes.size());
      if (size >= 0) return static_cast<std::size_t>(size);
      if (!may_repeat(stream_.get(), POLLIN)) fail_with_errno("read", name_);
    }
  }

 private:
  storage::Descriptor stream_;
  std::string name_;
};

class StoredSource final : public importing::ByteSource {
 public:
  StoredSource(Environment& environment, storage::File& file) : file_(file), line_(environment) {}

  std::size_t read(std::span<char> bytes) override {
    const std::size_t size =
        or_throw(file_.read(offset_, bytes.size())).copy(bytes.data(), bytes.size());
    offset_ += size;
    line_.show_progress("unpacking", offset_, or_throw(file_.size()));
    return size;
  }

 private:
  storage::File& file_;
  StatusLine line_;
  std::uint64_t offset_ = 0;
};

// Reports decompression errors as Damage.
class UnpackedSource final : public importing::ByteSource {
 public:
  UnpackedSource(ByteSource& unpacker, const std::string& name)
      : unpacker_(unpacker), name_(name) {}

  std::size_t read(std::span<char> bytes) override {
    try {
      return unpacker_.read(bytes);
    } catch (const importing::TruncatedInput& cut) {
      throw Damage(name_ + ": " + cut.what());
    } catch (const importing::DamagedInput& damage) {
      throw Damage(name_ + ": " + damage.what());
    }
  }

 private:
  ByteSource& unpacker_;
  const std::string& name_;
};

std::unique_ptr<storage::File> open_backup_file(Environment& environment, const std::string& path) {
  storage::Disk& disk = bucket::disk_for(environment, path);
  const auto is_folder = [&] {
    if (!bucket::is_url(path)) return type_of_path(path) == std::filesystem::file_type::directory;
    return !bucket::is_known_to_exist(bucket::session_of(environment), bucket::Path::of(path)) &&
           disk.list(path);
  };
  if (!is_folder()) return or_throw(disk.open(path, storage::OpenMode::kRead));
  const auto names = or_throw(disk.list(path));  // throws if we may not list the folder
  const auto is_of_redis = [](const std::string& name) {
    return name.ends_with(".rdb") || name.ends_with(".aof") || name == "appendonlydir";
  };
  if (std::ranges::any_of(names, is_of_redis))
    throw Failure(path + " is a folder of Redis, and no backup. Load it with `holdfast import`");
  throw Failure(path +
                " is a folder, and no backup. `holdfast backup FILE --data DIR` makes one of "
                "a stopped node's data, or of an archive.");
}

}  // namespace

BackupOutput::BackupOutput(Environment& environment, const std::string& path)
    : environment_(environment), name_(path) {
  if (bucket::is_url(path)) {
    const bucket::Path object = bucket::Path::of(path);
    if (object.key.empty() || path.ends_with('/'))
      throw Failure(path + " is a folder; name a file in it");
    upload_ = std::make_unique<bucket::Upload>(bucket::session_of(environment), object);
  } else if (path == "-" || path == "/dev/stdout") {
    name_ = "stdout";
    // If the program is started with stdout closed, main() opens /dev/null in its place. Detect
    // that case by FD_CLOEXEC, which an inherited descriptor never has.
    if ((::fcntl(STDOUT_FILENO, F_GETFD) & FD_CLOEXEC) != 0) throw Failure("stdout is closed");
    stream_.emplace(::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
  } else if (is_pipe_or_device(path) || names_a_descriptor(path)) {
    stream_.emplace(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC | O_NOCTTY));
  } else if (type_of_path(path) == std::filesystem::file_type::block) {
    throw Failure(path + " is a block device; name a file, or - for stdout");
  }
  if (!stream_) return;
  if (!stream_->ok()) fail_with_errno("write to", name_);
  std::signal(SIGPIPE, SIG_IGN);  // a closed pipe then gives an error instead of killing us
}

bool BackupOutput::is_terminal() const {
  return stream_ && ::isatty(stream_->get()) != 0;
}

void BackupOutput::deliver(storage::SnapshotDraft& draft) const {
  if (!is_stream()) return or_throw(draft.publish(name_));
  if (upload_) upload_->expect(draft.size());
  copy_draft(environment_, draft, [this](std::string_view bytes) { write(bytes); });
  finish();
}

void BackupOutput::fill(std::uint64_t estimate, const std::function<void()>& write_all) const {
  if (!upload_) return write_all();
  upload_->expect(0, estimate);
  upload_->fill(write_all);
}

void BackupOutput::write(std::string_view bytes) const {
  if (upload_) return upload_->append(bytes);
  while (!bytes.empty()) {
    const ssize_t size = ::write(stream_->get(), bytes.data(), bytes.size());
    if (size >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(size));
    } else if (!may_repeat(stream_->get(), POLLOUT)) {
      fail_with_errno("write to", name_);
    }
  }
}

// Completes the upload, or syncs the stream. If the stream is redirected to a file, some write
// errors show up only in fsync(). But on a pipe or terminal, fsync() always fails. So its errors
// are ignored, except for I/O errors and lack of space.
void BackupOutput::finish() const {
  if (upload_) {
    if (!upload_->finish()) throw Failure("can't write " + name_);
    return;
  }
  if (::fsync(stream_->get()) == 0) return;
  if (errno == EIO || errno == ENOSPC || errno == EDQUOT) fail_with_errno("write to", name_);
}

BackupInput::BackupInput(Environment& environment, const std::string& path,
                         const std::string& spool_near)
    : name_(path == "-" ? "stdin" : path) {
  std::unique_ptr<importing::ByteSource> source;
  if (path == "-" || is_pipe_or_device(path)) {
    source = std::make_unique<StreamSource>(path, name_);
  } else {
    file_ = open_backup_file(environment, path);
    source = std::make_unique<StoredSource>(environment, *file_);
  }
  importing::Input stored(*source);
  if (const auto unpacker = importing::decompressed(stored)) {
    spool_.emplace(make_spool(environment, spool_near));
    UnpackedSource unpacked(*unpacker, name_);
    importing::Input plain(unpacked);
    fill_spool(plain);
  } else if (!file_) {
    spool_.emplace(make_spool(environment, spool_near));
    fill_spool(stored);
  }
  refuse_other_file(file(), name_);
}

void BackupInput::fill_spool(importing::Input& input) {
  bool has_header = false;
  for (std::string_view bytes; !(bytes = input.peek()).empty(); input.skip(bytes.size())) {
    or_throw(spool_.value().append(bytes));
    // Check the header early, so that a stream that is not a backup can't fill the disk.
    if (has_header || spool_->size() < storage::kSnapshotHeaderBytesMax) continue;
    refuse_other_file(file(), name_);
    if (!has_parts(file())) or_throw(storage::read_snapshot_header(file(), name_));
    has_header = true;
  }
}

void expect_own_file(const std::string& path) {
  struct stat owner {};
  if (::stat(path.c_str(), &owner) != 0 || !S_ISREG(owner.st_mode)) return;
  if (owner.st_uid != 0 && owner.st_uid != ::geteuid()) throw Failure(advise_sudo(path, owner));
}

void write_for_owner(Environment& environment, const std::string& dir,
                     const std::function<void()>& work) {
  struct stat owner {};
  std::string existing = dir;
  std::string created;  // the topmost folder that does not exist yet
  while (::stat(existing.c_str(), &owner) != 0 && storage::parent_dir(existing) != existing) {
    created = std::exchange(existing, storage::parent_dir(existing));
  }
  if (owner.st_uid == 0 || owner.st_uid == ::geteuid()) return work();
  const std::string belongs = fmt::format("{} belongs to user {}", existing, owner.st_uid);
  if (::geteuid() != 0) {
    const std::string advice = advise_sudo(existing, owner);
    // `existing` belongs to another user. Go on with a notice if that directory is world-writable,
    // or if we only create a new folder inside. Otherwise fail.
    if (created.empty() && (owner.st_mode & S_IWOTH) == 0) throw Failure(advice);
    environment.notice(advice + " if that user is to run the node");
    return work();
  }
  const auto give = [&] {
    return created.empty() ? give_folder_away(environment.disk(), dir, owner)
                           : give_away(environment.disk(), AT_FDCWD, created, created, owner);
  };
  try {
    work();
  } catch (...) {
    give();
    throw;
  }
  if (!give()) {
    throw Failure(
        fmt::format("{}, but the new files can't be given to this user. Run `chown -R "
                    "{}:{} {}` before you start the node",
                    belongs, owner.st_uid, owner.st_gid, dir));
  }
  environment.notice(belongs + ", who now owns the new files, too");
}

}  // namespace holdfast::tools
