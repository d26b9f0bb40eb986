#include <fmt/format.h>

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

// Returns the folder DIR/damaged-N for the files `moving`, or an empty string if there was never
// any data. `names` are the contents of DIR. Uses the newest such folder if it has none of these
// files, because then an interrupted call has created it. Otherwise creates a new one.
IoResult<std::string> choose_target(Disk& disk, const std::string& dir, const Names& names,
                                    const Names& moving) {
  std::uint64_t newest = 0;
  for (const auto& name : names) newest = std::max(newest, parse_damaged_name(name).value_or(0));
  const auto path = [&](std::uint64_t n) {
    return dir + "/" + std::string(kDamagedPrefix) + std::to_string(n);
  };
  if (newest != 0) {
    const auto inside = disk.list(path(newest));
    if (!inside) return std::unexpected(inside.error());
    if (std::ranges::find_first_of(moving, *inside) == moving.end()) return path(newest);
  }
  if (moving.empty()) return std::string();
  if (auto done = disk.make_dir(path(newest + 1)); !done) return std::unexpected(done.error());
  if (auto done = disk.sync_dir(dir); !done) return std::unexpected(done.error());
  return path(newest + 1);
}

IoResult<void> move_files(Disk& disk, const std::string& dir, const Names& moving,
                          const std::string& target) {
  const auto sync_both = [&] {
    return disk.sync_dir(target).and_then([&] { return disk.sync_dir(dir); });
  };
  for (const auto& name : moving) {
    auto done = disk.rename(fmt::format("{}/{}", dir, name), fmt::format("{}/{}", target, name));
    if (done) done = sync_both();
    if (!done) return done;
  }
  // An interrupted call may have moved files without syncing the directories.
  return sync_both();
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
  const auto names = disk.list(dir);
  if (!names) return std::unexpected(names.error());
  Names moving;
  for (const auto name : kMoved) {
    if (std::ranges::contains(*names, name)) moving.emplace_back(name);
  }
  const auto target = choose_target(disk, dir, *names, moving);
  if (!target) return std::unexpected(target.error());
  if (target->empty()) return std::nullopt;
  if (auto done = move_files(disk, dir, moving, *target); !done)
    return std::unexpected(done.error());
  SetAside aside{.path = *target, .identity = std::nullopt};
  if (const auto file = read_identity(disk, aside.path); file && *file) {
    aside.identity = (*file)->identity;
  }
  return aside;
}

}  // namespace holdfast::storage
