#include "tools/backup/folder_owner.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "storage/disk/descriptor.hpp"

namespace holdfast::tools {

namespace {

// Gives away what root owns in and below `path`, whose name in the open folder `parent` is `name`.
// Links are not followed, because the other user may have made them.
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

// Only what Holdfast keeps in a data folder is given away: the path may be a wrong one.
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

}  // namespace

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
    // A folder that is open to all is meant for others than its owner.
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
