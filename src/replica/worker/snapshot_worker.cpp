#include "replica/worker/snapshot_worker.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "storage/lost_files.hpp"
#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::replica {

namespace {

// Builds a state from the chunks of a snapshot's file.
struct StateLoader {
  StateLoader(const kv::Limits& limits, const kv::ColdLoading& cold) : builder(limits, cold) {}

  bool add(std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    return !is_newer && builder.add(chunk);
  }
  // To be called after the last chunk. False if the chunks are not the whole state that the file's
  // header announces.
  bool finish(const raft::SnapshotMeta& meta) {
    state = builder.finish();
    return state && state->applied_index() == meta.last.index;
  }

  // Returns `error`, unless it is the consequence of a value that could not be cooled.
  storage::StorageError cause_of(storage::StorageError error) const {
    if (builder.cooling_failure().empty()) return error;
    return storage::IoError{storage::IoError::Kind::kOther, "the snapshot", "load",
                            builder.cooling_failure()};
  }

  kv::StateBuilder builder;
  std::optional<kv::StateMachine> state;
  bool is_newer = false;  // the snapshot needs a newer version of Holdfast
};

// Returns the cold files that the snapshot lists, or nothing if it is not sound.
std::optional<std::vector<kv::ListedFile>> files_listed_in(storage::Disk& disk,
                                                           const std::string& path) {
  kv::StateReader reader(kv::StateReader::Stubs::kAccepted);
  std::vector<kv::ListedFile> listed;
  const auto header = storage::read_snapshot(disk, path, [&](std::string_view chunk) {
    auto contents = reader.read(chunk);
    if (!contents) return false;
    if (auto* files = std::get_if<std::vector<kv::ListedFile>>(&*contents))
      listed = std::move(*files);
    return true;
  });
  if (!header || !reader.is_complete()) return std::nullopt;
  return listed;
}

storage::StorageError needs_newer_version(const std::string& path) {
  return {storage::StorageError::Kind::kForeign,
          path + " was written by a newer version of Holdfast. Start this node with that version."};
}

storage::IoError failed_backup(std::string reason) {
  return {storage::IoError::Kind::kIo, "a backup", "make", std::move(reason)};
}

}  // namespace

std::optional<SnapshotResult> SnapshotWorker::run(SnapshotJob job) {
  Outcome outcome = std::visit([this](auto& j) { return on(j); }, job);
  release_files_of_deleted_snapshots();
  return outcome;
}

void SnapshotWorker::keep_files(const storage::SnapshotId& id, kv::ColdFiles files) {
  files_in_doubt_.clear();
  if (!files.empty()) tiered_.insert_or_assign(id.number, Tiered{std::move(files)});
  if (!tiered_.empty()) store_.keep_only_newest();
}

void SnapshotWorker::release_files_of_deleted_snapshots() {
  std::erase_if(tiered_, [&](const auto& tiered) {
    return std::ranges::none_of(store_.snapshots(), [&](const storage::Snapshot& snapshot) {
      return snapshot.id.number == tiered.first;
    });
  });
}

// A failure is ignored, because the other members tell this node of the difference again.
SnapshotWorker::Outcome SnapshotWorker::on(const job::StoreDoubt& store) {
  static_cast<void>(storage::write_doubt_file(*disk_, dir_, store.doubt));
  return std::nullopt;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::BeginSnapshot& begin) {
  making_ = begin.number;
  storage::IoResult<void> begun;
  if (begin.are_files_lost) begun = storage::remake_snapshot_dir(*disk_, dir_, directory_);
  // The cold files may be gone too, and exist only as long as this process has them open.
  makes_backup_ =
      begin.are_files_lost && !cold_.files().empty() && cold_.free_bytes() > cold_.bytes();
  if (begun) begun = store_.begin(begin.meta, begin.number);
  return begun ? std::nullopt : give_up_making(begun.error());
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::AddChunk& add) {
  if (!store_.is_making()) return std::nullopt;
  const auto added = makes_backup_ ? add_with_values(add) : store_.add(add.chunk, add.is_urgent);
  if (!added) return give_up_making(added.error());
  return result::ChunkAdded{making_, add.chunk.size()};
}

storage::IoResult<void> SnapshotWorker::add_with_values(const job::AddChunk& add) {
  const auto source = kv::InlineChunk::of(add.chunk);
  CHECK(source.has_value());
  for (std::size_t part = 0; part < source->count(); ++part) {
    auto chunk = source->make(part, cold_);
    if (!chunk) return std::unexpected(failed_backup(std::move(chunk.error())));
    if (auto added = store_.add(*chunk, true); !added) return added;
  }
  return {};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::FinishSnapshot& finish) {
  if (!store_.is_making()) return std::nullopt;
  kv::ColdFiles files = makes_backup_ ? kv::ColdFiles() : finish.files;
  const bool has_stubs = !files.empty();
  if (has_stubs) {
    const auto added = store_.add(kv::chunk_of_files(cold_.list(files)));
    if (!added) return give_up_making(added.error());
  }
  const auto made = store_.finish();
  if (!made) {
    if (made.error().kind != storage::IoError::Kind::kNoSpace) files_in_doubt_.merge(files);
    return give_up_making(made.error());
  }
  keep_files(made->id, std::move(files));
  return result::SnapshotMade{made->id, has_stubs};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::AbandonSnapshot&) {
  store_.abandon();
  return std::nullopt;
}

SnapshotWorker::Outcome SnapshotWorker::give_up_making(const storage::IoError& error) {
  store_.abandon();
  return result::SnapshotFailed{making_, error.message()};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::ReadChunk& read) {
  auto bytes = store_.read(read.id, read.offset, read.size);
  result::ChunkRead chunk{read.peer, read.id, read.offset, Payload()};
  if (bytes) {
    chunk.bytes = Payload(std::move(*bytes));
  } else {
    chunk.bytes = std::unexpected(bytes.error());
  }
  return chunk;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::DeleteFile& drop) {
  store_.drop(drop.id);
  return std::nullopt;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::Pin& pin) {
  store_.pin(pin.ids);
  return std::nullopt;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::BeginReceive& begin) {
  receiving_ = begin.id;
  const auto on_disk = store_.begin_receive(begin.id);
  if (!on_disk) return give_up_receiving(on_disk.error().message());
  return result::ReceiveProgress{receiving_, *on_disk};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::ReceiveChunk& receive) {
  if (!store_.is_receiving()) return std::nullopt;
  const auto on_disk = store_.receive(receive.offset, receive.bytes.view());
  if (!on_disk) return give_up_receiving(on_disk.error().message());
  return result::ReceiveProgress{receiving_, *on_disk};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::CheckReceived&) {
  if (!store_.is_receiving()) return std::nullopt;
  kv::StateReader reader(kv::StateReader::Stubs::kAccepted);
  std::vector<kv::ListedFile> listed;
  bool is_newer = false;
  const auto meta = store_.check_received([&](std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    const auto contents = is_newer ? std::nullopt : reader.read(chunk);
    if (const auto* files = contents ? std::get_if<decltype(listed)>(&*contents) : nullptr)
      listed = *files;
    return contents.has_value();
  });
  if (is_newer) return give_up_receiving(needs_newer_version("the snapshot").message);
  if (!meta) return give_up_receiving(meta.error().message);
  if (!reader.is_complete() || reader.header().applied_index != meta->last.index) {
    return give_up_receiving(storage::incomplete_state("the snapshot").message);
  }
  checked_meta_ = *meta;
  return result::ReceivedIsWhole{receiving_, meta->terms, inbox_.expect(cold_, listed)};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::AbandonReceive&) {
  store_.abandon_receive();
  inbox_.end();
  return std::nullopt;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::FinishReceive& finish) {
  if (!store_.is_receiving()) return std::nullopt;
  StateLoader loader(limits_, cold_loading(finish.memory));
  auto received =
      store_.finish_receive([&](std::string_view chunk) { return loader.add(chunk); },
                            [&](const raft::SnapshotMeta& meta) { return loader.finish(meta); });
  kv::ColdFiles files = cold_.adopt(loader.builder.listed_files());
  if (!received) {
    files_in_doubt_.merge(files);
    return give_up_receiving(loader.cause_of(received.error()).message);
  }
  keep_files(received->id, std::move(files));
  inbox_.end();
  return result::LoadedSnapshot{received->id, std::move(received->meta), std::move(*loader.state),
                                loader.builder.has_cooled()};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::Fetch& fetch) {
  const FetchRequest& wanted = fetch.wanted;
  const auto& all = store_.snapshots();
  const auto at = wanted.number == 0
                      ? all.end() - (all.empty() ? 0 : 1)
                      : std::ranges::find_if(all, [&](const storage::Snapshot& snapshot) {
                          return snapshot.id.number == wanted.number;
                        });
  if (at == all.end())
    return result::FetchResult{
        .key = fetch.key, .id = {}, .bytes = {}, .wanted_number = wanted.number};
  result::FetchResult fetched{fetch.key, at->id, {}, at->id.bytes};
  if (const auto tiered = tiered_.find(at->id.number); tiered == tiered_.end()) {
    fetched.bytes = store_.read(at->id, wanted.offset, wanted.size);
  } else if (auto read = read_backup(*at, tiered->second, wanted)) {
    fetched.bytes = std::move(*read);
    fetched.backup_bytes = tiered->second.backup->size();
  } else {
    fetched.bytes = std::unexpected(failed_backup(std::move(read.error())));
  }
  fetched.is_last_part = !fetched.bytes || wanted.offset + wanted.size >= fetched.backup_bytes;
  return fetched;
}

std::expected<std::string, std::string> SnapshotWorker::read_backup(
    const storage::Snapshot& snapshot, Tiered& tiered, const FetchRequest& wanted) {
  if (!tiered.backup) {
    auto opened = InlineBackup::open(*disk_, snapshot);
    if (!opened) return std::unexpected(opened.error());
    tiered.backup.emplace(std::move(*opened));
  }
  return tiered.backup->read(wanted.offset, wanted.size, cold_);
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::ReadColdBytes& read) {
  result::ColdBytesRead result{read.peer, read.file, read.offset, std::nullopt};
  const auto found = cold_.files().find(read.file);
  const auto file = found == cold_.files().end() ? nullptr : found->second->handle();
  if (file == nullptr || read.offset + read.size > found->second->bytes) return result;
  auto bytes = file->read(read.offset, read.size);
  if (bytes && bytes->size() == read.size) {
    result.bytes = Payload(std::move(*bytes));
  } else if (bytes || !bytes.error().is_shortage()) {
    found->second->suspect();
  }
  return result;
}

SnapshotWorker::Outcome SnapshotWorker::on(job::WriteColdValues& write) {
  // Such values would take the reserve anyway, as part of the next snapshot. The log and compaction
  // keep the size of one file each.
  const bool may_borrow =
      write.is_last_resort &&
      cold_.reserve_bytes() > write.batch.bytes + 2 * cold_.options().file_bytes;
  cold_.allow_reserve(write.empties_files || may_borrow);
  const auto written = write.batch.write(cold_);
  cold_.allow_reserve(false);
  return result::ColdValuesWritten{std::move(write),
                                   written ? std::nullopt : std::optional(written.error()),
                                   cold_.free_bytes()};
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::TidyColdFiles& tidy) {
  if (tidy.drops_spare_files) inbox_.end();
  const auto newest = tiered_.find(store_.newest().value_or(storage::Snapshot()).id.number);
  const kv::ColdFiles none;
  const kv::ColdFiles& listed = newest == tiered_.end() ? none : newest->second.files;
  result::ColdFilesTidied tidied = upkeep_.run(cold_, tidy, listed);
  for (const auto& [id, file] : cold_.files()) {
    const auto lists_it = [&](const auto& tiered) { return tiered.second.files.contains(id); };
    if (file->live_bytes() == 0 && !listed.contains(id) && std::ranges::any_of(tiered_, lists_it))
      tidied.bytes_kept_by_older_snapshots += file->bytes;
  }
  return tidied;
}

SnapshotWorker::Outcome SnapshotWorker::on(const job::LoadEntries& load) {
  return result::EntriesLoaded{load.peer, {load.first, load.term}, log_.read(load)};
}

SnapshotWorker::Outcome SnapshotWorker::give_up_receiving(const std::string& reason) {
  store_.abandon_receive();
  return result::ReceiveFailed{receiving_, reason};
}

kv::ColdLoading SnapshotWorker::cold_loading(kv::LoadingMemory memory) {
  return {.storage = &cold_,
          .memory = memory,
          .cools_without_tiering = cold_options_.cools_without_tiering};
}

std::expected<std::optional<result::LoadedSnapshot>, storage::StorageError>
SnapshotWorker::load_newest() {
  if (auto opened = cold_.load(); !opened) return std::unexpected(opened.error());
  const auto newest = store_.newest();
  if (!newest) {
    cold_.remove_unlisted();
    return std::nullopt;
  }
  const bool had_files = !cold_.files().empty();
  StateLoader loader(limits_, cold_loading(cold_options_.memory));
  const auto add = [&](std::string_view chunk) { return loader.add(chunk); };
  auto header = storage::read_snapshot(*disk_, newest->path, add);
  // On a full disk, the load may need the space of the files that the snapshot does not list. That
  // list is at its end, so it takes a pass of its own.
  const bool lacks_space = !header && had_files && !loader.builder.cooling_failure().empty();
  if (const auto listed = lacks_space ? files_listed_in(*disk_, newest->path) : std::nullopt) {
    loader = StateLoader(limits_, cold_loading(cold_options_.memory));
    const kv::ColdFiles kept = cold_.adopt(*listed);
    store_.keep_only_newest();
    cold_.remove_unlisted();
    header = storage::read_snapshot(*disk_, newest->path, add);
  }
  if (loader.is_newer) return std::unexpected(needs_newer_version(newest->path));
  if (!header) return std::unexpected(loader.cause_of(header.error()));
  raft::SnapshotMeta& meta = header->meta;
  if (!loader.finish(meta)) return std::unexpected(storage::incomplete_state(newest->path));
  keep_files(newest->id, cold_.adopt(loader.builder.listed_files()));
  if (had_files) store_.keep_only_newest();  // an older snapshot may list the files that go now
  cold_.remove_unlisted();
  return result::LoadedSnapshot{newest->id, std::move(meta), std::move(*loader.state),
                                loader.builder.has_cooled()};
}

}  // namespace holdfast::replica
