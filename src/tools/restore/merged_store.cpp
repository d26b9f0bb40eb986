#include "tools/restore/merged_store.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "kv/core/number_floor.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

// Collects the items of a state in chunks, and appends these to a snapshot file.
class StateFileWriter {
 public:
  StateFileWriter(storage::SnapshotDraft& draft, const storage::SnapshotHeader& header)
      : draft_(draft), encoder_(header) {
    or_throw(draft_.append(encoder_.header()));
  }

  // Returns the writer for one more item.
  Writer& next(kv::ChunkKind kind, std::uint32_t database = 0) {
    constexpr std::size_t kBytesMax = 256 << 10;
    if (!chunk_.empty() && kind_ == std::pair(kind, database) && chunk_.size() < kBytesMax)
      return out_;
    end_chunk();
    kind_ = {kind, database};
    kv::put_chunk_kind(kind, out_);
    if (database != 0) out_.put(database);
    return out_;
  }

  // Writes one key-value pair. The snapshot format stores pairs in groups that begin with their
  // count; here each pair is a group of its own.
  void add(std::uint32_t database, const kv::Pair& pair) {
    next(database == 0 ? kv::ChunkKind::kKeys : kv::ChunkKind::kOtherKeys, database);
    const bool is_string = pair.type == kv::Type::kString;
    out_.put(is_string ? 1U : 1U | kv::kCollections);
    if (!is_string) out_.put(std::to_underlying(pair.type));
    kv::put_pair(pair, out_);
    if (!is_string) out_.put(pair.is_complete ? pair.piece : pair.piece | kv::kContinued);
  }

  void finish() {
    end_chunk();
    or_throw(draft_.append(encoder_.footer()));
  }

 private:
  void end_chunk() {
    if (!chunk_.empty()) or_throw(draft_.append(or_throw(encoder_.try_block(chunk_))));
    chunk_.clear();
  }

  storage::SnapshotDraft& draft_;
  storage::SnapshotEncoder encoder_;
  std::pair<kv::ChunkKind, std::uint32_t> kind_{kv::ChunkKind::kHeader, 0};
  std::string chunk_;
  Writer out_{chunk_};
};

}  // namespace

void refuse_half_restored(const kv::StateHeader& state) {
  if (state.import.is_restoring())
    throw Failure(
        "at that moment, a backup was being restored into the store, so it has only a part of the "
        "data");
}

MergedStore::MergedStore(Environment& environment, const StoreBackup& backup,
                         const PairVisitor& survey)
    : backup_(backup), header_(backup.with_catalog().head.state) {
  StatusLine line(environment);
  header_.keys = 0;
  // The keys of all shards are read with Unix times.
  header_.cluster_time_ms = header_.clock_offset_ms = 0;
  for (const StoreBackup::Part& part : backup.parts()) {
    refuse_half_restored(part.head.state);
    add_numbers(part);
    const auto note = [&](std::uint32_t database, const kv::Pair& pair) {
      pair_bytes_ += pair.key.size() + pair.value.size();
      line.show_progress("checking", pair_bytes_, 0);
      if (survey) survey(database, pair);
    };
    const BackupVisitor visitor{
        .pair = note,
        .script = [&](const kv::ScriptSource& script) { add_script(part, script); },
        .session = [&](const kv::Session& session) { add_session(part, session); }};
    header_.keys += StoreBackup::read(part, visitor).state.keys;
  }
  header_.feeds = backup.feeds().encoded();
  header_.shards.clear();
  header_.pops.clear();  // the keys have the elements that return
  // Drop the records of runaway scripts, whose format may differ between the shards' versions.
  header_.runaways.clear();
  // Forget an import from Redis that was running during the backup. The merged cluster can't resume
  // it, because each shard had its own position in the replication stream.
  if (header_.import.is_active()) header_.import = {};
}

void MergedStore::add_numbers(const StoreBackup::Part& part) {
  const auto raise = [](auto& number, auto least) { number = std::max(number, least); };
  const kv::StateHeader& state = part.head.state;
  raise(header_.applied_index, state.applied_index);
  raise(header_.cluster_time_ms, state.unix_ms());
  raise(header_.rules, state.rules);
  raise(header_.revision_floor, state.revision_floor);
  raise(header_.databases[0].last,
        std::max(state.databases[0].last, part.shards.slots.last_handover().revision));
  raise(header_.databases[0].all_changed, state.databases[0].all_changed);
  raise(header_.last_session_id, state.last_session_id);
  // New session ids must also exceed those of a shard that is missing from the backup. floor_at(t)
  // is above every id that any shard can have issued by the cluster time t.
  if (part.shards.has_several())
    raise(header_.last_session_id, kv::floor_at(state.cluster_time_ms));
}

void MergedStore::add_script(const StoreBackup::Part& part, const kv::ScriptSource& script) {
  const StoreBackup::Part& home = backup_.with_catalog();
  if (script.is_library) {
    if (&part == &home) libraries_.emplace_back(script.source);
  } else if (part.shards.script_flushes >= home.shards.script_flushes) {
    Index& used = scripts_.emplace(script.source, script.used).first->second;
    used = std::min(used, script.used);
  }
}

// Merges one shard's record of a session into `sessions_`. `excluded` lists the slots for which
// that shard can't detect retries. A slot stays excluded only if every record excludes it.
void MergedStore::add_session(const StoreBackup::Part& part, const kv::Session& session) {
  const auto [found, is_new] = sessions_.try_emplace(session.id);
  kv::Session& merged = found->second;
  if (is_new) merged = {.id = session.id, .excluded = session.excluded};
  merged.excluded.remove(slots_except(session.excluded));
  const std::uint64_t idle_ms = part.head.state.session_time_ms - session.used_ms;
  merged.used_ms = std::max(merged.used_ms,
                            header_.session_time_ms - std::min(header_.session_time_ms, idle_ms));
  merged.lowest_awaited = std::max(merged.lowest_awaited, session.lowest_awaited);
  merged.replies.insert(merged.replies.end(), session.replies.begin(), session.replies.end());
  header_.last_session_id = std::max(header_.last_session_id, session.id);
}

std::vector<kv::ScriptSource> MergedStore::scripts() const {
  std::vector<kv::ScriptSource> all;
  all.reserve(scripts_.size() + libraries_.size());
  for (const auto& [source, used] : scripts_) all.push_back({false, used, source});
  for (const std::string& source : libraries_) all.push_back({true, Index(), source});
  return all;
}

std::vector<kv::Session> MergedStore::sessions_for(const SlotSet& slots) const {
  const SlotSet others = slots_except(slots);
  std::vector<kv::Session> part;
  for (kv::Session session : sessions_ | std::views::values) {
    session.excluded.remove(others);
    if (session.excluded == slots) continue;
    std::map<std::uint64_t, kv::RecordedReply> replies;
    for (const kv::RecordedReply& reply : std::exchange(session.replies, {})) {
      if (reply.request >= session.lowest_awaited && (!reply.slot || slots.contains(*reply.slot)))
        replies.emplace(reply.request, reply);
    }
    for (kv::RecordedReply& reply : replies | std::views::values)
      session.replies.push_back(std::move(reply));
    part.push_back(std::move(session));
  }
  std::ranges::sort(
      part, {}, [](const kv::Session& session) { return std::pair(session.used_ms, session.id); });
  return part;
}

void MergedStore::for_each_pair(Environment& environment, std::string_view activity,
                                const PairVisitor& visit, std::uint64_t now_ms) const {
  StatusLine line(environment);
  std::uint64_t done_bytes = 0;
  const auto take = [&](std::uint32_t database, const kv::Pair& pair) {
    visit(database, pair);
    done_bytes += pair.key.size() + pair.value.size();
    line.show_progress(activity, done_bytes, pair_bytes_);
  };
  for (const StoreBackup::Part& part : backup_.parts())
    StoreBackup::read(part, {.pair = take}, now_ms);
}

void MergedStore::save(Environment& environment, storage::SnapshotDraft& draft) const {
  const std::vector<kv::ScriptSource> sources = scripts();
  const std::vector<kv::Session> sessions = sessions_for(slots_except({}));
  kv::StateHeader state = header_;
  state.scripts = sources.size();
  state.sessions = sessions.size();
  state.subscribers.clear();
  const raft::SnapshotMeta& home = backup_.with_catalog().head.file.meta;
  StateFileWriter file(draft, {id(), {{state.applied_index, home.last.term}, home.membership}});
  kv::put_header(state, file.next(kv::ChunkKind::kHeader));
  for (const kv::ScriptSource& script : sources)
    kv::put_script(script, file.next(kv::ChunkKind::kScripts));
  for (const kv::Session& session : sessions)
    kv::put_session(session, file.next(kv::ChunkKind::kSessions));
  for_each_pair(environment, "merging",
                [&](std::uint32_t database, const kv::Pair& pair) { file.add(database, pair); });
  file.finish();
}

}  // namespace holdfast::tools
