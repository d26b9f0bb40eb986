#include <algorithm>
#include <array>

#include "base/integer.hpp"
#include "storage/commit_file.hpp"
#include "storage/data_folder.hpp"
#include "storage/doubt_file.hpp"

namespace holdfast::storage {
namespace {

constexpr std::string_view kDamagedPrefix = "damaged-";
// The identity is moved first. Without it, no node can start with the log and the snapshots that
// are still there.
constexpr auto kMoved = std::to_array<std::string_view>(
    {"identity", kCommitFileName, kDoubtFileName, "log", "snapshot", "cold"});

using Names = std::vector<std::string>;

bool has(const Names& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Moves the data of a locked folder.
class Mover {
 public:
  Mover(Disk& disk, const std::string& dir) : disk_(disk), dir_(dir) {}

  // Returns the path that the data was moved to, or nothing if there was never any data.
  IoResult<std::optional<std::string>> run();

 private:
  IoResult<void> choose_target(const Names& names, const Names& moving);
  IoResult<void> move(const std::string& name);

  Disk& disk_;
  const std::string& dir_;
  std::string target_;  // DIR/damaged-N; empty if there is nothing to move
};

IoResult<std::optional<std::string>> Mover::run() {
  const auto names = disk_.list(dir_);
  if (!names) return std::unexpected(names.error());
  Names moving;
  for (const auto name : kMoved) {
    if (has(*names, name)) moving.emplace_back(name);
  }
  if (auto done = choose_target(*names, moving); !done) return std::unexpected(done.error());
  if (target_.empty()) return std::nullopt;
  for (const auto& name : moving) {
    if (auto done = move(name); !done) return std::unexpected(done.error());
  }
  // An interrupted call may have moved files without syncing the directories.
  for (const auto& dir : {target_, dir_}) {
    if (auto done = disk_.sync_dir(dir); !done) return std::unexpected(done.error());
  }
  return target_;
}

// Uses the newest damaged-N if it has none of the files that are still to be moved, because then an
// interrupted call has created it. Otherwise creates a new one.
IoResult<void> Mover::choose_target(const Names& names, const Names& moving) {
  std::uint64_t newest = 0;
  for (const auto& name : names) newest = std::max(newest, parse_damaged_name(name).value_or(0));
  const auto path = [&](std::uint64_t n) {
    return dir_ + "/" + std::string(kDamagedPrefix) + std::to_string(n);
  };
  if (newest != 0) {
    const auto inside = disk_.list(path(newest));
    if (!inside) return std::unexpected(inside.error());
    target_ = path(newest);
    if (std::ranges::none_of(moving, [&](const auto& name) { return has(*inside, name); })) {
      return {};
    }
  }
  if (moving.empty()) return {};
  target_ = path(newest + 1);
  if (auto done = disk_.make_dir(target_); !done) return done;
  return disk_.sync_dir(dir_);
}

IoResult<void> Mover::move(const std::string& name) {
  if (auto done = disk_.rename(dir_ + "/" + name, target_ + "/" + name); !done) return done;
  if (auto done = disk_.sync_dir(target_); !done) return done;
  return disk_.sync_dir(dir_);
}

}  // namespace

std::optional<std::uint64_t> parse_damaged_name(std::string_view name) {
  if (!name.starts_with(kDamagedPrefix)) return {};
  name.remove_prefix(kDamagedPrefix.size());
  const auto number = parse_unsigned<std::uint64_t>(name);
  return number.value_or(0) != 0 ? number : std::nullopt;
}

std::expected<std::optional<DataFolder::SetAside>, StorageError> DataFolder::set_aside(
    Disk& disk, const std::string& dir) {
  const auto lock = disk.lock(dir + "/lock");
  if (!lock) {
    if (lock.error().kind == IoError::Kind::kNotFound) return std::nullopt;
    return std::unexpected(lock.error());
  }
  auto moved = Mover(disk, dir).run();
  if (!moved) return std::unexpected(moved.error());
  if (!*moved) return std::nullopt;
  SetAside aside{.path = **moved, .identity = std::nullopt};
  if (const auto file = read_identity(disk, aside.path); file && *file) {
    aside.identity = (*file)->identity;
  }
  return aside;
}

}  // namespace holdfast::storage
