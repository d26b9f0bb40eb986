#include "server/monitoring/sensors.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

#include "server/net/asio.hpp"
#include "storage/commit_file.hpp"
#include "storage/data_folder.hpp"
#include "tls/examination.hpp"

namespace holdfast::server {

namespace {

constexpr const char* kBackupRecordFile = "/backups";
constexpr std::size_t kRecentSyncsMax = 63;
constexpr std::size_t kRecentSyncsMin = 3;
constexpr Duration kRecentSyncsTime = std::chrono::minutes(1);

// Returns an id that is equal for processes that compete for the same memory. It identifies the
// cgroup if `has_limit` is set, and otherwise the machine. The host name is hashed in to tell
// containers apart, since each sees its cgroup as "/". The id has 32 bits, so that JavaScript can
// represent it exactly.
std::uint64_t machine_id(bool has_limit) {
  const auto text_of = [](const char* path) {
    std::string text;
    std::getline(std::ifstream(path), text, '\0');
    return text;
  };
  std::string name = text_of("/proc/sys/kernel/random/boot_id");
  if (has_limit) name += text_of("/proc/self/cgroup") + text_of("/proc/sys/kernel/hostname");
  return static_cast<std::uint32_t>(std::hash<std::string>()(name));
}

struct FolderSpace {
  std::uint64_t lasting = 0;
  std::uint64_t temporary = 0;  // bytes in spare log files and an unfinished snapshot
};

// Adds the sizes of the folder's files to `space`. Files that vanish during the scan are skipped.
// Returns false if the folder exists and can't be listed.
bool add_files_in(storage::Disk& disk, const std::string& folder, FolderSpace& space) {
  const auto names = disk.list(folder);
  if (!names) return names.error().kind == storage::IoError::Kind::kNotFound;
  for (const std::string& name : *names) {
    struct stat status {};
    if (::stat((std::filesystem::path(folder) / name).c_str(), &status) != 0) continue;
    const bool is_temporary = name.ends_with(storage::kTemporarySuffix);
    std::uint64_t& bytes = is_temporary ? space.temporary : space.lasting;
    bytes += static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE;
  }
  return true;
}

struct SetAsideFolders {
  std::string names;
  FolderSpace space;
};

SetAsideFolders measure_set_aside(storage::Disk& disk, const std::string& data_folder) {
  SetAsideFolders found;
  for (const std::string& name : disk.list(data_folder).value_or(std::vector<std::string>())) {
    if (!storage::parse_damaged_name(name)) continue;
    found.names += (found.names.empty() ? "" : " and ") + name;
    for (const char* part : {"log", "snapshot", "cold"})
      add_files_in(disk, std::filesystem::path(data_folder) / name / part, found.space);
  }
  return found;
}

}  // namespace

// The file stays open, so that this also works when the process has no descriptors left.
std::uint64_t resident_bytes() {
  static const int statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 128> buffer{};
  const ssize_t size = ::pread(statm, buffer.data(), buffer.size(), 0);
  if (size <= 0) return 0;
  std::string_view text(buffer.data(), static_cast<std::size_t>(size));
  text.remove_prefix(text.find(' ') + 1);  // the resident pages are the second field
  long pages = 0;
  std::from_chars(text.data(), text.data() + text.size(), pages);
  return static_cast<std::uint64_t>(pages * ::sysconf(_SC_PAGESIZE));
}

void SyncTimes::end(Instant now) {
  const Duration took = now - std::exchange(running_since_, std::nullopt).value_or(now);
  if (recent_.size() == kRecentSyncsMax) recent_.pop_front();
  recent_.push_back({now, took});
  all_.add(took);
  sum_us_ += static_cast<std::uint64_t>(took.count());
}

void SyncTimes::describe(Instant now, health::Host& host) const {
  host.syncs = health::Buckets::of(all_, sum_us_);
  const Duration running = now - running_since_.value_or(now);
  host.disk.syncing_ms = static_cast<std::uint64_t>(running / std::chrono::milliseconds(1));
  std::vector<Duration> times;
  for (const Sync& sync : recent_) {
    if (now - sync.ended <= kRecentSyncsTime) times.push_back(sync.took);
  }
  if (times.size() < kRecentSyncsMin) return;
  std::ranges::sort(times);
  host.disk.sync_us = static_cast<std::uint64_t>(times[(times.size() - 1) / 2].count());
}

Sensors::Sensors(storage::Disk& disk, std::string data_folder, std::uint64_t memory_bytes,
                 bool has_limit)
    : disk_(disk), data_folder_(std::move(data_folder)) {
  host_.memory_bytes = memory_bytes;
  host_.machine_id = machine_id(has_limit);
  host_.started_unix_seconds = static_cast<std::uint64_t>(std::time(nullptr));
  std::getline(std::ifstream(data_folder_ + kBackupRecordFile), backup_record_);
  thread_.emplace(std::chrono::seconds(1), [this](auto&) {
    write_backup_record();
    measure();
  });
}

health::Host Sensors::read() const {
  const std::lock_guard lock(mutex_);
  health::Host host = host_;
  syncs_.describe(now(), host);
  return host;
}

void Sensors::measure() {
  const storage::Disk::Space before = disk_.space(data_folder_);
  FolderSpace files;
  const bool has_files = add_files_in(disk_, data_folder_ + "/log", files) &&
                         add_files_in(disk_, data_folder_ + "/snapshot", files) &&
                         add_files_in(disk_, data_folder_ + "/cold", files);
  const storage::Disk::Space space = disk_.space(data_folder_);
  const bool is_known = space.size != UINT64_MAX && before.size != UINT64_MAX;
  // The scan may miss a file that is removed meanwhile, or bytes that are appended. The larger of
  // the two measurements has counted either as free.
  const std::uint64_t available = std::max(before.available(), space.available());
  const std::uint64_t resident = resident_bytes();
  static_assert(CLOCKS_PER_SEC == 1'000'000);
  const auto processor_us = static_cast<std::uint64_t>(std::clock());
  std::error_code ignored;
  std::string lost_writes =
      storage::find_lost_writes(disk_, std::filesystem::absolute(data_folder_, ignored));
  SetAsideFolders set_aside = measure_set_aside(disk_, data_folder_);
  const std::lock_guard lock(mutex_);
  host_.disk.set_aside = std::move(set_aside.names);
  host_.disk.set_aside_bytes = set_aside.space.lasting + set_aside.space.temporary;
  host_.disk.lost_writes = std::move(lost_writes);
  host_.disk.size_bytes = is_known ? space.size : 0;
  // Count temporary files as free space. The health check asks whether a snapshot fits into
  // `free_bytes`, and a half-written snapshot would otherwise cause a false warning.
  host_.disk.free_bytes = is_known ? std::min(space.size, available + files.temporary) : 0;
  if (has_files) host_.folder_bytes = files.lasting;
  if (is_known) update_folder_bytes_max(space);
  host_.resident_bytes = resident;
  host_.processor_us = std::max(host_.processor_us, processor_us);
}

// Keeps the largest value, because ZFS reports a size that shrinks when other volumes grow, and
// btrfs withholds more as it fills.
void Sensors::update_folder_bytes_max(const storage::Disk::Space& space) {
  if (!reserve_bytes_) return;
  // On a full disk, root may have taken some of the withheld space, which then seems to be less.
  if (space.free == 0 && host_.folder_bytes_max != 0) return;
  const std::uint64_t unusable = std::min(space.size, space.withheld + *reserve_bytes_);
  host_.folder_bytes_max = std::max(host_.folder_bytes_max, space.size - unusable);
}

void Sensors::set_reserve_bytes(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  reserve_bytes_ = bytes;
}

void Sensors::keep_backup_record(const std::string& line) {
  const std::lock_guard lock(mutex_);
  if (line == backup_record_) return;
  backup_record_ = line;
  is_record_written_ = false;
  thread_->wake();
}

std::string Sensors::backup_record() const {
  const std::lock_guard lock(mutex_);
  return backup_record_;
}

// If the record of the latest backups has changed, saves it to a file. The file is not synced, and
// a failure is ignored, because the other members have the record too.
void Sensors::write_backup_record() {
  std::unique_lock lock(mutex_);
  if (std::exchange(is_record_written_, true)) return;
  const std::string line = backup_record_;
  lock.unlock();
  const std::string path = data_folder_ + kBackupRecordFile;
  const std::string draft = path + std::string(storage::kTemporarySuffix);
  if (std::ofstream(draft) << line << "\n" << std::flush)
    static_cast<void>(std::rename(draft.c_str(), path.c_str()));
}

void Sensors::sync_begins() {
  const std::lock_guard lock(mutex_);
  syncs_.begin(now());
}

void Sensors::sync_ends() {
  const std::lock_guard lock(mutex_);
  syncs_.end(now());
}

void Sensors::set_certificate(const tls::Context& context) {
  std::vector<health::CertificateEnd> ends;
  for (auto& [name, end] : tls::chain_ends(context)) {
    ends.push_back({std::move(name), end.time_since_epoch().count()});
  }
  const std::lock_guard lock(mutex_);
  host_.certificates = std::move(ends);
}

}  // namespace holdfast::server
