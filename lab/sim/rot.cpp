#include "sim/rot.hpp"

#include "sim/monitor.hpp"
#include "storage/data_folder.hpp"
#include "storage/log/wal.hpp"

namespace holdfast::sim {

namespace {

class NullVisitor final : public storage::LogVisitor {
 public:
  void segment(const std::string&, const storage::SegmentHeader&) override {}
  void record(storage::ScannedRecord) override {}
};

std::optional<raft::Restored> restore(const VirtualDisk& disk, const storage::Identity& identity) {
  const auto copy = disk.clone();
  auto opened = storage::Wal::open(*copy, kFolder, {.identity = identity});
  if (!opened) return std::nullopt;
  return std::move(opened->restored);
}

bool same(const raft::Restored& a, const raft::Restored& b) {
  return a.hard_state == b.hard_state && a.base == b.base && a.entries == b.entries &&
         a.logged_commit == b.logged_commit;
}

}  // namespace

RotOutcome flip_a_bit(VirtualDisk& disk, Rng& rng) {
  const auto found = storage::read_identity(disk, kFolder);
  if (!found || !*found) return RotOutcome::kHarmless;
  const storage::Identity identity = (*found)->identity;
  const auto before = restore(disk, identity);
  NullVisitor visitor;
  const auto end = storage::read_log(disk, kFolder, visitor, identity);
  std::vector<std::string> segments;
  for (const std::string& path : disk.paths()) {
    const bool is_log =
        path.starts_with(storage::log_dir(kFolder) + "/") && !path.ends_with(storage::kSpareSuffix);
    // After a power loss, a file may exist without its contents.
    if (is_log && !disk.contents(path).empty()) segments.push_back(path);
  }
  if (!before || !end || segments.empty()) return RotOutcome::kHarmless;

  const std::string& path = rng.pick(segments);
  const std::uint64_t used = path == end->path ? end->offset : disk.contents(path).size();
  const std::uint64_t bit = rng.below(used * 8);
  const bool proven = path != end->path || bit / 8 < end->proven;
  disk.flip_bit(path, bit);
  const auto after = restore(disk, identity);
  if (!after) return RotOutcome::kRefused;
  if (same(*before, *after)) return RotOutcome::kHarmless;
  if (!proven) return RotOutcome::kLooksTorn;
  throw Monitor::Violation("damage in the log was not detected: bit " + std::to_string(bit) +
                           " of " + path);
}

}  // namespace holdfast::sim
