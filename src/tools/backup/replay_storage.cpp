#include "tools/backup/replay_storage.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "kv/cold/cooler.hpp"
#include "storage/cold/cold_format.hpp"
#include "tools/common/files.hpp"

namespace holdfast::tools {
namespace {

constexpr std::uint64_t kScratchFileBytes = 256 << 20;
constexpr std::uint64_t kLoadedBytesMax = 4 << 20;  // so that a part is not read again for each pop

}  // namespace

class ReplayStorage::TemporaryFile final : public kv::ColdFile {
 public:
  TemporaryFile(std::uint64_t id, std::shared_ptr<kv::LoadedValues> loaded,
                storage::SnapshotDraft empty)
      : ColdFile(id, std::move(loaded)), spool(std::move(empty)) {}

  std::expected<std::string, std::string> read(std::uint32_t offset,
                                               std::uint32_t length) override {
    auto value = storage::ColdRecords{spool.file(), spool.path(), id()}.read(offset, length);
    if (!value) return std::unexpected(value.error().message());
    return std::move(*value);
  }

  storage::SnapshotDraft spool;
};

ReplayStorage::ReplayStorage(Scratch scratch)
    : scratch_(std::move(scratch)), loaded_(std::make_shared<kv::LoadedValues>()) {}

ReplayStorage::ReplayStorage(Scratch scratch, storage::Disk& disk, const std::string& folder)
    : scratch_(std::move(scratch)),
      node_files_(std::in_place, disk, folder, replica::ColdFolder::Options()),
      loaded_(node_files_->loaded_values()) {
  or_throw(node_files_->load());
}

ReplayStorage::~ReplayStorage() {
  loaded_->release_files();
}

kv::ColdFileRef ReplayStorage::file(std::uint64_t id) {
  if (const auto found = files_.find(id); found != files_.end()) return found->second;
  if (node_files_) return node_files_->file(id);
  return new replica::OpenColdFile(id, loaded_, storage::cold_file_name(id), nullptr);
}

kv::ColdLoading ReplayStorage::prepare_loading(std::uint64_t snapshot_bytes) {
  expected_bytes_ = snapshot_bytes;
  return {this, {scratch_.environment == nullptr ? UINT64_MAX : kHotValueBytesMax}};
}

void ReplayStorage::begin_file() {
  Environment& environment = *scratch_.environment;
  const std::uint64_t room = std::exchange(expected_bytes_, 0);
  // The folder `near` must also take the backup that is made of these values.
  if (!scratch_.near.empty() && environment.disk().space(scratch_.near).free / 2 < room)
    scratch_.near.clear();
  const std::uint64_t id = files_.empty() ? UINT64_MAX : files_.begin()->first - 1;
  storage::SnapshotDraft spool = make_spool(environment, scratch_.near, room);
  files_[id] = new TemporaryFile(id, loaded_, std::move(spool));
}

// Nothing is synced, because the files end with the process.
std::expected<std::vector<kv::ColdPlace>, std::string> ReplayStorage::append(
    std::span<const std::string_view> records) {
  std::vector<kv::ColdPlace> places;
  if (records.empty()) return places;
  if (files_.empty() || files_.begin()->second->spool.size() >= kScratchFileBytes) begin_file();
  const auto& [id, file] = *files_.begin();
  const std::uint64_t end = file->spool.size();
  std::string bytes;
  for (const std::string_view record : records) {
    places.emplace_back(file, static_cast<std::uint32_t>(end + bytes.size()),
                        static_cast<std::uint32_t>(record.size()));
    storage::put_cold_record(id, end, record, bytes);
  }
  if (const auto appended = file->spool.append(bytes, UINT64_MAX); !appended) {
    throw Failure("the values need a temporary file (" + appended.error().message() +
                  "); make room there, or set TMPDIR to a folder with room");
  }
  return places;
}

void ReplayStorage::maybe_cool(kv::StateMachine& state) {
  loaded_->begin_turn({.recent_bytes = kLoadedBytesMax, .frequent_bytes = kLoadedBytesMax});
  const std::uint64_t coolable = state.cold_totals().coolable_memory;
  spared_bytes_ = std::min(spared_bytes_, coolable);
  if (scratch_.environment == nullptr || coolable - spared_bytes_ <= kHotValueBytesMax) return;
  state.cooler().cool_now(*this, 0).value();
  spared_bytes_ = state.cold_totals().coolable_memory;
  free_disk_space(state.cooler());
}

// A long log may overwrite the data many times. Emptying files needs a walk through all keys, so it
// waits until the full files are more than half garbage.
void ReplayStorage::free_disk_space(kv::Cooler& cooler) {
  constexpr std::uint64_t kCopiedAtOnce = 4 << 20;
  auto full_files = files_ | std::views::values | std::views::drop(1);
  std::uint64_t bytes = 0, live_bytes = 0;
  for (const auto& file : full_files) {
    bytes += file->spool.size();
    live_bytes += file->live_bytes();
  }
  if (live_bytes >= bytes / 2) return;
  for (const auto& file : full_files) {
    if (file->live_bytes() < file->spool.size() / 2) file->begin_emptying();
  }
  for (bool is_done = false; !is_done;) {
    kv::CoolingBatch batch;
    is_done = cooler.collect_misplaced(false, kCopiedAtOnce, batch);
    batch.write(*this).value();
    cooler.finish(batch);
  }
  std::erase_if(files_, [newest = files_.begin()->first](const auto& named) {
    return named.first != newest && named.second->use_count() == 1;
  });
}

}  // namespace holdfast::tools
