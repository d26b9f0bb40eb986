#include "tools/backup/backup_parts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/checksum.hpp"
#include "base/patience.hpp"
#include "tools/bucket/path.hpp"
#include "tools/common/slot_hold.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kPartMagic = "HFSHARD1";
constexpr std::size_t kPartVersionAt = 7;  // the magic ends with the version
constexpr std::size_t kPartHeadBytes = 32;

class FileSlice final : public ReadOnlyFile {
 public:
  FileSlice(storage::File& file, std::uint64_t begin, std::uint64_t size)
      : file_(file), begin_(begin), size_(size) {}

  storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    offset = std::min(offset, size_);
    return file_.read(begin_ + offset, std::min<std::uint64_t>(size, size_ - offset));
  }
  storage::IoResult<std::uint64_t> size() override { return size_; }

 private:
  storage::File& file_;
  std::uint64_t begin_;
  std::uint64_t size_;
};

// If only the version byte differs, the checksum is still that of the known version. Such a head is
// damaged, not newer.
bool is_newer_part_head(std::string_view head, std::string_view expected) {
  return head[kPartVersionAt] > kPartMagic.back() && head[kPartVersionAt] <= '9' &&
         head.substr(kPartMagic.size()) != expected.substr(kPartMagic.size());
}

// Returns the shards that answer a read. Each gets enough time to finish an election, so that a
// brief lack of a leader does not leave a shard out of the backup.
std::vector<ShardId> find_serving_shards(Environment& environment, Store& store) {
  const Attempts through_election{Choice::kAny, stretched(std::chrono::seconds(5))};
  std::vector<ShardId> serving;
  for (const client::ShardMap::Shard& shard : store.map().shards) {
    try {
      store.at(shard.id).demand({"DBSIZE"}, through_election);
      serving.push_back(shard.id);
    } catch (const Interrupted&) {
      throw;
    } catch (const Failure& failure) {
      environment.notice(fmt::format("shard {} is left out: {}", shard.id.value(), failure.what()));
    }
  }
  if (serving.empty()) throw Failure("no shard serves, and nothing was written");
  return serving;
}

// Fetches a backup of each shard into `sink`. Shard 1 comes last, so that its backup has the newest
// catalog (shards, users, functions). Returns false if the backups disagree on who owns the slots.
bool fetch_shards(Store& store, const std::vector<ShardId>& shards, StoreSink& sink) {
  sink.begin_parts(shards.size());
  std::optional<kv::SlotMap> owners;
  bool is_consistent = true;
  for (const ShardId shard : shards | std::views::reverse) {
    try {
      const kv::ShardState part = shards_in(sink.fetch_part(store.at(shard), shard));
      if (shard == kHomeShard && part.groups.size() != store.map().shards.size()) return false;
      if (owners) is_consistent &= std::ranges::equal(owners->ranges(), part.slots.ranges());
      owners = part.slots;
    } catch (const Interrupted&) {
      throw;
    } catch (const TooNew&) {
      throw;
    } catch (const bucket::Trouble&) {
      throw;
    } catch (const Failure& failure) {
      throw Failure(fmt::format("shard {}: {}\nWhile a shard is down, --partial saves the others",
                                shard.value(), failure.what()),
                    failure.kind);
    }
  }
  return is_consistent;
}

// Stores the backup in a draft (a temporary file). Successive drafts may have the same name, so the
// old one is destroyed before the next is created.
class DraftSink final : public StoreSink {
 public:
  DraftSink(Environment& environment, const DraftMaker& make_draft, const std::string& spool_near)
      : environment_(environment), make_draft_(make_draft), spool_near_(spool_near) {}

  BackupSummary fetch_whole(Cluster& cluster) override {
    return whole_.emplace(fetch_backup(environment_, cluster, make_draft_)).summary;
  }
  void begin_parts(std::size_t count) override {
    whole_.reset();
    parts_.reset();
    parts_.emplace(make_draft_(), count);
  }
  BackupSummary fetch_part(Cluster& cluster, ShardId /*shard*/) override {
    DraftedBackup part =
        fetch_backup(environment_, cluster, [&] { return make_spool(environment_, spool_near_); });
    BackupSummary summary = part.summary;
    parts_.value().add(std::move(part));
    return summary;
  }
  DraftedBackup finish(std::string shards) && {
    return parts_ ? std::move(*parts_).finish(std::move(shards)) : std::move(whole_).value();
  }

 private:
  Environment& environment_;
  const DraftMaker& make_draft_;
  const std::string& spool_near_;
  std::optional<DraftedBackup> whole_;
  std::optional<PartsWriter> parts_;
};

// Pauses slot moves until the returned object is destroyed. Does nothing if no moves are planned
// and `is_needed` is false.
//
// A user may lack the permission to pause moves. The backup then goes ahead, but succeeds only if
// no slot changes its owner meanwhile.
SlotHold hold_moves(Environment& environment, Store& store, const std::vector<ShardId>& shards,
                    bool is_needed) {
  const auto is_planned = [](const Fields& row) { return !row.items("coming").empty(); };
  const auto has_plan = [&] {
    try {
      const auto moves =
          store.at(shards.front()).call({"SHARD", "MOVES"}, {Choice::kAny, Duration()});
      return std::ranges::any_of(Fields::of_rows(moves), is_planned);
    } catch (const LinkLost&) {
      return false;  // fetch_shards() will report that this shard is down
    }
  };
  if (!is_needed && !has_plan()) return {};
  std::vector<Cluster*> clusters(shards.size());
  std::ranges::transform(shards, clusters.begin(), [&](ShardId shard) { return &store.at(shard); });
  return {environment, clusters};
}

}  // namespace

std::string part_head(ShardId shard, std::uint64_t parts, std::uint64_t bytes) {
  std::string head(kPartMagic);
  Writer out(head);
  out.put(static_cast<std::uint32_t>(shard.value()));
  out.put(static_cast<std::uint32_t>(parts));
  out.put(bytes);
  out.put(checksum(head));
  return head;
}

bool has_parts(storage::File& file) {
  return or_throw(file.read(0, kPartVersionAt)) == kPartMagic.substr(0, kPartVersionAt);
}

std::vector<BackupPart> parts_of(storage::File& file, const std::string& name) {
  const std::uint64_t size = or_throw(file.size());
  std::vector<BackupPart> parts;
  if (!has_parts(file)) {
    parts.push_back({{}, name, std::make_unique<FileSlice>(file, 0, size)});
    return parts;
  }
  std::uint64_t offset = 0;
  for (std::size_t count = 1; parts.size() < count;) {
    const std::string head = or_throw(file.read(offset, kPartHeadBytes));
    if (head.size() < kPartHeadBytes) throw Damage(name, offset, "it is cut off before a shard");
    Reader in(std::string_view(head).substr(kPartMagic.size()));
    const ShardId shard(in.u32());
    count = in.u32();
    const std::uint64_t bytes = in.u64();
    const std::string expected = part_head(shard, count, bytes);
    if (offset == 0 && is_newer_part_head(head, expected))
      throw_error(storage::too_new(name, "its shards are joined in an unknown format"));
    if (head != expected) throw Damage(name, offset, "the head of a shard is damaged");
    offset += kPartHeadBytes;
    if (bytes > size - offset) throw Damage(name, size, "it is cut off within a shard");
    parts.push_back({shard, fmt::format("{}, shard {}", name, shard.value()),
                     std::make_unique<FileSlice>(file, offset, bytes)});
    offset += bytes;
  }
  if (offset != size) throw Damage(name, offset, "there are bytes after the last shard");
  std::ranges::sort(parts, {}, &BackupPart::shard);
  return parts;
}

PartsWriter::PartsWriter(storage::SnapshotDraft draft, std::size_t parts)
    : draft_(std::move(draft)), parts_(parts) {}

void PartsWriter::add(DraftedBackup part) {
  constexpr std::size_t kBytesAtOnce = 1 << 20;
  const kv::ShardState shards = shards_in(part.summary);
  or_throw(draft_.append(part_head(shards.own, parts_, part.draft.size())));
  for (std::uint64_t done = 0; done < part.draft.size(); done += kBytesAtOnce)
    or_throw(draft_.append(or_throw(part.draft.file().read(done, kBytesAtOnce))));
  if (summary_) part.summary.state.keys += summary_->state.keys;
  summary_ = std::move(part.summary);
  summary_->file_bytes = draft_.size();
}

DraftedBackup PartsWriter::finish(std::string source) && {
  return {std::move(source), std::move(summary_).value(), std::move(draft_)};
}

kv::ShardState shards_in(const BackupSummary& backup) {
  kv::ShardState shards;
  if (!shards.restore(backup.state.shards))
    throw Damage("the backup has a malformed list of shards");
  return shards;
}

std::string name_of_shard(const BackupSummary& backup) {
  const kv::ShardState shards = shards_in(backup);
  if (!shards.has_several()) return {};
  return fmt::format("shard {} of {}", shards.own.value(), shards.groups.size());
}

DraftedBackup fetch_store(Environment& environment, Cluster& cluster, const DraftMaker& make_draft,
                          const std::string& spool_near, bool is_partial) {
  DraftSink sink(environment, make_draft, spool_near);
  std::string shards = fetch_store(environment, cluster, sink, is_partial);
  return std::move(sink).finish(std::move(shards));
}

std::string fetch_store(Environment& environment, Cluster& cluster, StoreSink& sink,
                        bool is_partial) {
  constexpr int kAttempts = 3;
  try {
    if (!cluster.shard() && !shards_in(sink.fetch_whole(cluster)).has_several()) return {};
  } catch (const HasShards&) {  // NOLINT(bugprone-empty-catch): each shard is fetched below
  }
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    Store store(environment, cluster);
    std::vector<ShardId> shards(store.map().shards.size());
    std::ranges::transform(store.map().shards, shards.begin(), &client::ShardMap::Shard::id);
    if (is_partial) shards = find_serving_shards(environment, store);
    // With --partial, the first attempt does not pause slot moves. Pausing waits until the slots in
    // transit have arrived, which never happens if their target shard is down.
    const auto holds = is_partial && attempt == 0
                           ? SlotHold()
                           : hold_moves(environment, store, shards, attempt > 0);
    if (const std::size_t all = store.map().shards.size(); fetch_shards(store, shards, sink)) {
      return shards.size() == all ? fmt::format("{} shards", all)
                                  : fmt::format("{} of {} shards", shards.size(), all);
    }
    environment.notice("slots have changed their shard meanwhile");
  }
  throw Failure("nothing was written; try again when `holdfast shard` has ended");
}

}  // namespace holdfast::tools
