#include "replica/worker/cold_folder.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "storage/cold/cold_format.hpp"
#include "storage/disk/spare_files.hpp"

namespace holdfast::replica {
namespace {

static_assert(kv::ColdFile::kRecordHeadBytes == storage::kColdRecordHeadBytes);

// The upper half of a file's id comes from the id of the data folder in which it was written, and
// the lower half is random. So the ids of different nodes don't collide, and a file can keep its id
// when it is sent to another node.
constexpr std::uint64_t kOriginMask = ~std::uint64_t{UINT32_MAX};

}  // namespace

OpenColdFile::OpenColdFile(std::uint64_t id, std::shared_ptr<kv::LoadedValues> loaded,
                           std::string path, std::unique_ptr<storage::File> file)
    : ColdFile(id, std::move(loaded)), path_(std::move(path)) {
  if (file == nullptr) suspect();
  set_handle(std::move(file));
}

std::expected<std::string, std::string> OpenColdFile::read(std::uint32_t offset,
                                                           std::uint32_t length) {
  const auto file = handle();
  if (file == nullptr) return std::unexpected(path_ + " is missing");
  auto value = storage::ColdRecords{*file, path_, id()}.read(offset, length);
  if (value) return std::move(*value);
  if (!value.error().is_shortage()) suspect();
  return std::unexpected(value.error().message());
}

void OpenColdFile::expect_read(std::uint32_t offset, std::uint32_t length) {
  if (const auto file = handle()) file->expect_read(offset, std::size_t{kRecordHeadBytes} + length);
}

std::shared_ptr<storage::File> OpenColdFile::handle() const {
  const std::lock_guard lock(mutex_);
  return file_;
}

void OpenColdFile::set_handle(std::unique_ptr<storage::File> file) {
  if (file != nullptr) file->expect_random_reads();
  const std::lock_guard lock(mutex_);
  file_ = std::move(file);
}

// Compaction frees space only a file at a time, and needs room for the copy first. So a disk must
// hold many files.
std::uint64_t ColdFolder::file_bytes_on(storage::Disk& disk, const std::string& dir,
                                        std::uint64_t bytes_max) {
  constexpr std::uint64_t kFilesMin = 64;
  constexpr std::uint64_t kFileBytesMin = 1 << 20;
  return std::min(bytes_max, std::max(disk.space(dir).size / kFilesMin, kFileBytesMin));
}

ColdFolder::ColdFolder(storage::Disk& disk, const std::string& dir, const Options& options)
    : disk_(&disk),
      data_dir_(dir),
      dir_(storage::cold_dir(dir)),
      options_(options),
      prng_(options.seed) {
  options_.file_bytes = file_bytes_on(disk, dir, options.file_bytes);
}

storage::IoResult<void> ColdFolder::load() {
  const auto names = disk_->list(dir_);
  if (!names && names.error().kind == storage::IoError::Kind::kNotFound) return {};
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    storage::IoResult<void> done;
    if (const auto id = storage::cold_file_id(name)) {
      done = open(*id, (*id & kOriginMask) != (options_.directory & kOriginMask));
    } else if (name.ends_with(storage::kTemporarySuffix)) {
      done = disk_->remove(dir_ + "/" + name);
    }
    if (!done) return done;
  }
  // An earlier process may have been killed before the name of a received file was durable.
  return disk_->sync_dir(dir_);
}

storage::IoResult<void> ColdFolder::open(std::uint64_t id, bool is_spare) {
  auto opened = disk_->open(path_of(id), storage::OpenMode::kRead);
  if (!opened) return std::unexpected(opened.error());
  const auto size = (*opened)->size();
  if (!size) return std::unexpected(size.error());
  if (appended_ == id) seal();
  // Stubs and snapshots may refer to an earlier file with this id, so its object is kept.
  auto& known = static_cast<OpenColdFile&>(*file(id));
  known.set_handle(std::move(*opened));
  known.handle()->seal();
  known.trust();
  known.bytes = *size;
  known.is_spare = is_spare;
  return {};
}

kv::ColdFileRef ColdFolder::file(std::uint64_t id) {
  auto& file = files_[id];
  if (!file) file = new OpenColdFile(id, loaded_, path_of(id), nullptr);
  return file;
}

std::uint64_t ColdFolder::freeing_bytes() const {
  return disk_->space(data_dir_).freeing;
}

std::uint64_t ColdFolder::available_bytes() const {
  return std::min(free_bytes(), UINT64_MAX / 2) + freeing_bytes() +
         storage::bytes_of_spare_files(*disk_, data_dir_ + "/log");
}

std::uint64_t ColdFolder::reserve_bytes() const {
  return storage::reserve_size(*disk_, data_dir_);
}

storage::ReserveLoan ColdFolder::loan_of_spare_files() const {
  return {*disk_, data_dir_, storage::ReserveLoan::Source::kSpareFiles};
}

storage::IoResult<void> ColdFolder::make_dir() {
  auto made = disk_->make_dir(dir_);
  if (!made && made.error().kind != storage::IoError::Kind::kExists) return made;
  return disk_->sync_dir(data_dir_);
}

storage::IoResult<void> ColdFolder::begin_file() {
  std::uint64_t id = 0;
  do {
    id = (options_.directory & kOriginMask) | (prng_.next() & ~kOriginMask);
  } while (files_.contains(id));
  if (auto made = make_dir(); !made) return made;
  auto created = disk_->open(path_of(id), storage::OpenMode::kCreate);
  if (!created) return std::unexpected(created.error());
  files_[id] = new OpenColdFile(id, loaded_, path_of(id), std::move(*created));
  if (auto synced = disk_->sync_dir(dir_); !synced) return synced;
  appended_ = id;
  return {};
}

storage::IoResult<void> ColdFolder::write(storage::File& file, std::uint64_t offset,
                                          std::string_view bytes) {
  storage::ReserveLoan loan =
      may_use_reserve_ ? storage::ReserveLoan(*disk_, data_dir_) : loan_of_spare_files();
  auto written = loan.run(bytes.size(), [&] {
    for (;;) {
      auto done = file.write_at(offset, bytes);
      const bool lacks_space = !done && done.error().kind == storage::IoError::Kind::kNoSpace;
      if (!lacks_space || !shrink_unlisted(bytes.size())) return done;
    }
  });
  if (written) written = file.sync();
  if (!written) std::ignore = file.shrink(offset);  // only frees space
  return written;
}

// The records are synced before any stub points to them. So a failed sync loses nothing, and a
// snapshot need not sync the files that it lists.
std::expected<std::vector<kv::ColdPlace>, std::string> ColdFolder::append(
    std::span<const std::string_view> records) {
  std::vector<kv::ColdPlace> places;
  if (records.empty()) return places;
  if (appended_) {
    const OpenColdFile& newest = *files_.at(*appended_);
    if (newest.is_being_emptied() || newest.is_suspect()) seal();
  }
  if (!appended_) {
    if (auto begun = begin_file(); !begun) return std::unexpected(begun.error().message());
  }
  const auto& file = files_.at(*appended_);
  std::string bytes = file->bytes == 0 ? storage::cold_header(file->id()) : std::string();
  std::size_t all_bytes = bytes.size();
  for (const std::string_view record : records)
    all_bytes += storage::kColdRecordHeadBytes + record.size();
  bytes.reserve(all_bytes);
  places.reserve(records.size());
  for (const std::string_view record : records) {
    places.emplace_back(file, static_cast<std::uint32_t>(file->bytes + bytes.size()),
                        static_cast<std::uint32_t>(record.size()));
    storage::put_cold_record(file->id(), file->bytes, record, bytes);
  }
  const auto written = write(*file->handle(), file->bytes, bytes);
  if (written) file->bytes += bytes.size();
  if (!written || file->bytes >= options_.file_bytes) seal();
  if (!written) return std::unexpected(written.error().message());
  return places;
}

void ColdFolder::seal() {
  if (appended_) files_.at(*appended_)->handle()->seal();
  appended_.reset();
}

std::vector<kv::ListedFile> ColdFolder::list(const kv::ColdFiles& files) {
  if (appended_ && files.contains(*appended_)) seal();
  std::vector<kv::ListedFile> listed;
  for (const auto& [id, file] : files)
    listed.push_back({id, static_cast<const OpenColdFile&>(*file).bytes});
  return listed;
}

kv::ColdFiles ColdFolder::adopt(std::span<const kv::ListedFile> listed) {
  kv::ColdFiles adopted;
  for (const kv::ListedFile& one : listed) {
    adopted[one.id] = file(one.id);
    OpenColdFile& file = *files_.at(one.id);
    if (file.bytes < one.bytes) file.suspect();
    file.bytes = one.bytes;
    file.is_spare = false;
  }
  return adopted;
}

// The check of use_count() is no race: if files_ has the only reference to a file, only this thread
// can make another one.
void ColdFolder::remove_unused() {
  std::erase_if(files_, [&](const auto& named) {
    OpenColdFile& file = *named.second;
    if (file.use_count() > 1 || file.is_spare) return false;
    if (is_appended(file)) seal();
    const bool is_there = file.handle() != nullptr;
    const auto removed = is_there ? disk_->remove_durably(file.path()) : storage::IoResult<void>();
    return removed || removed.error().kind == storage::IoError::Kind::kNotFound;
  });
}

void ColdFolder::remove_unlisted() {
  const bool is_full = free_bytes() < std::max(reserve_bytes() / 2, options_.file_bytes);
  for (const auto& [id, file] : files_) {
    if (!is_full || file->use_count() > 1 || file->is_spare) continue;
    file->is_spare = true;
    unlisted_.push_back(id);
  }
  remove_unused();
}

// Returns false if no such file has space left.
bool ColdFolder::shrink_unlisted(std::uint64_t bytes) {
  for (; !unlisted_.empty(); unlisted_.pop_back()) {
    const auto found = files_.find(unlisted_.back());
    if (found == files_.end()) continue;
    OpenColdFile& file = *found->second;
    if (!file.is_spare || file.use_count() > 1 || file.bytes == 0) continue;
    // A copy of the folder may share the file by a hard link.
    if (!disk_->overwrites_in_place(file.path())) {
      sacrifice(file);
      unlisted_.pop_back();
      return true;
    }
    const auto opened = disk_->open(file.path(), storage::OpenMode::kWrite);
    file.bytes -= std::min(file.bytes, bytes);
    if (opened && (*opened)->shrink(file.bytes)) return true;
  }
  return false;
}

void ColdFolder::sacrifice(OpenColdFile& file) {
  if (is_appended(file)) seal();
  file.suspect();
  file.set_handle(nullptr);
  std::ignore = disk_->remove(file.path());
}

std::uint64_t ColdFolder::bytes() const {
  std::uint64_t sum = 0;
  for (const auto& file : files_ | std::views::values) sum += file->handle() ? file->bytes : 0;
  return sum;
}

std::string ColdFolder::path_of(std::uint64_t id) const {
  return dir_ + "/" + storage::cold_file_name(id);
}

}  // namespace holdfast::replica
