#include "replica/snapshots/snapshots.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/core/common_replies.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

Snapshots::Snapshots(const Config& config, std::uint64_t nonce, const storage::SnapshotId& newest,
                     raft::Core& core, kv::StateMachine& machine, Output& output)
    : config_(config),
      core_(core),
      machine_(machine),
      output_(output),
      maker_(nonce, config, machine),
      archive_feed_(core, output),
      newest_(newest) {}

void Snapshots::request(RequestKey key) {
  if (maker_.are_files_lost()) save_again();
  maker_.request(key);
}

void Snapshots::set_files_lost(bool are_lost) {
  maker_.set_files_lost(are_lost);
  save_pause_ = std::chrono::seconds(1);
  next_save_ = Instant();
  if (are_lost) save_again();
}

// The last writes may be committed just after the first snapshot has begun. But if the other nodes
// go on, they have all writes, so the pauses grow.
void Snapshots::maybe_save_later_entries(Instant now) {
  if (now < next_save_ || maker_.is_making() || machine_.applied_index() <= core_.snapshot().index)
    return;
  save_again();
  next_save_ = now + save_pause_;
  save_pause_ *= 2;
}

void Snapshots::save_again() {
  if (!machine_.applied_index()) return;
  broken_ = newest_;
  maker_.replace();
}

// Returns the index up to which a snapshot would not help this node. A halted node needs one even
// for entries that it knows to be committed, because it can't apply them.
Index Snapshots::needless_until() const {
  return machine_.halt() == kv::Halt::kNone ? core_.commit_index() : machine_.applied_index();
}

void Snapshots::abandon_receive() {
  receiver_.end();
  cold_files_.end();
  output_.snapshot_jobs.emplace_back(job::AbandonReceive{});
}

void Snapshots::serve_halted_peers(const std::map<NodeId, Index>& peers) {
  std::map<NodeId, Index> served;
  for (const auto& [peer, entry] : peers) {
    if (!core_.is_leader() || !core_.membership().contains(peer)) continue;
    if (newest_.last.index >= entry) {
      served[peer] = entry;
    } else if (machine_.applied_index() >= entry) {
      renew();
    }
  }
  sender_.set_halted_peers(std::move(served));
}

void Snapshots::step(Instant now, bool is_disk_full) {
  maker_.set_disk_full(is_disk_full, newest_.bytes);
  if (core_.has_unreadable_entries()) maker_.replace();
  if (maker_.are_files_lost()) maybe_save_later_entries(now);
  const auto& fetched = cold_files_.snapshot();
  if (fetched && !receiver_.has_whole(fetched->id)) cold_files_.end();  // another one is arriving
  if (receiver_.is_overtaken_by(needless_until()) ||
      (fetched && (fetched->id.last.index <= needless_until() || core_.is_leader())))
    abandon_receive();
  cold_files_.step(now, core_.leader());
  const bool is_tiered = machine_.tiering().is_on || machine_.cold_totals().keys > 0;
  sender_.set_tiered(is_tiered);
  if (is_tiered && is_disk_full) drop_older();
  if (is_disk_full) leases_.revoke();
  if (has_keys() && !is_ahead_of_core_) {
    maybe_trim_log(now);
    const bool was_waiting = maker_.turns().is_waiting();
    maker_.step(now, core_, machine_, output_.snapshot_jobs);
    if (!was_waiting && maker_.turns().is_waiting() && !is_receiving()) {
      output_.trace.emplace_back("waits for its turn to make a snapshot");
    }
  }
  // A node that receives a snapshot can't help to commit, so the others should keep their disks
  // free.
  if (is_receiving() || is_ahead_of_core_) maker_.turns().leave(is_receiving());
  sender_.step(now, newest_, leases_.step(now));
}

void Snapshots::drop_older() {
  constexpr std::string_view kCause =
      " has taken so long that the disk can't keep its old cold files beside the new ones. ";
  if (leases_.revoke(newest_)) {
    output_.warnings.push_back("a backup" + std::string(kCause) +
                               "This node has ended it, so that writes go on");
  }
  if (sender_.drop_older(newest_)) {
    output_.warnings.push_back("the transfer of a snapshot" + std::string(kCause) +
                               "It goes on with the newest snapshot");
  }
}

// Returns the first entry that archives need, or with cold values also peers; zero if there is
// none.
Index Snapshots::first_needed(Instant now) {
  const Index by_archives = archive_feed_.first_needed(now);
  const Index by_peers = machine_.cold_totals().keys == 0 ? Index() : peers_.first_needed();
  return by_archives && by_peers ? std::min(by_archives, by_peers)
                                 : std::max(by_archives, by_peers);
}

// Drops the entries that only followers and archives need, if the disk has no room for them.
void Snapshots::maybe_trim_log(Instant now) {
  const std::size_t state_bytes = machine_.state_bytes();
  // The next snapshot is like the newest one, plus new data, which may not compress.
  const std::size_t growth = state_bytes - std::min(state_bytes, maker_.saved_state_bytes());
  std::uint64_t snapshot_bytes = 2 * newest_.bytes + growth;
  for (const storage::SnapshotId& id : sender_.pinned()) {
    if (id != newest_) snapshot_bytes += id.bytes;
  }
  maker_.limits().set_room(disk_bytes_ - std::min(disk_bytes_, snapshot_bytes));
  const std::size_t log_bytes_max = maker_.limits().bytes_max(state_bytes);
  const Index last = core_.snapshot().index;
  const raft::Log& log = core_.log();
  if (log.bytes() <= log_bytes_max || log.first_index() > last) return;
  core_.compact(last, log_bytes_max, first_needed(now), 0);
}

// A higher rate does not help a peer whose disk is slow. So after the log has overtaken a snapshot,
// more of it is kept, until the peer has also got the entries after its snapshot. From the third
// time on, the amount doubles each time, as far as the disk allows.
std::size_t Snapshots::log_bytes_for_peers() {
  constexpr std::uint32_t kDoublingsMin = 2, kDoublingsMax = 10;
  const std::size_t state_bytes = machine_.state_bytes();
  const std::size_t usual =
      maker_.limits().bytes_for_peers(state_bytes, machine_.cold_totals().saved_memory);
  if (const std::uint32_t times = sender_.times_overtaken(); times > 0) {
    log_doublings_ = std::clamp(std::max(times, log_doublings_), kDoublingsMin, kDoublingsMax);
  } else if (core_.log().bytes() <= usual) {
    log_doublings_ = 0;
  }
  return std::min(usual << log_doublings_, maker_.limits().bytes_max(state_bytes));
}

Instant Snapshots::next_deadline() const {
  return std::min({maker_.next_deadline(), sender_.next_deadline(), leases_.next_deadline(),
                   cold_files_.next_deadline()});
}

void Snapshots::fetch(RequestKey key, FetchRequest request) {
  if (request.number == 0) request.number = newest_.number;
  leases_.renew(key.client, request, newest_);
  output_.snapshot_jobs.emplace_back(job::Fetch{key, request});
}

// Only the leader of the current term may send a snapshot: that of an earlier leader may be
// outdated.
void Snapshots::receive(Instant now, NodeId from, const wire::SnapshotChunk& chunk) {
  if (chunk.term != core_.term() || from != core_.leader() || core_.is_leader()) return;
  if (maker_.are_files_lost()) return;  // the folder may belong to another node by now
  if (!core_.accepts({.last = chunk.last, .membership = {}})) return;
  if (chunk.last.index <= needless_until()) {
    // This node does not need the snapshot: the core tells the leader how far the log goes.
    core_.install(now, {.last = chunk.last, .membership = {}});
    return;
  }
  receiver_.on(from, chunk);
}

void Snapshots::receive(NodeId from, const wire::ColdFileRequest& request) {
  constexpr std::uint64_t kColdChunkBytesMax = 16 << 20;
  if (!core_.membership().contains(from) || request.size > kColdChunkBytesMax) return;
  output_.snapshot_jobs.emplace_back(
      job::ReadColdBytes{from, request.file, request.offset, request.size});
}

// A file that can't be read is emptied, and a later snapshot does not list it.
void Snapshots::read(result::ColdBytesRead& read) {
  if (!read.bytes) {
    sender_.drop_older(newest_);
    return;
  }
  output_.messages.push_back(
      {read.peer, wire::ColdFileChunk{read.file, read.offset, std::move(*read.bytes)}});
}

void Snapshots::receive(Instant now, NodeId from, const wire::SnapshotAck& ack) {
  if (ack.term != core_.term()) return;
  const bool is_suspect = sender_.on(now, from, ack);
  if (is_suspect && ack.number == newest_.number) {
    replace_newest("node " + std::to_string(from.value()) + " got the whole file and can't use it");
  }
}

bool Snapshots::done(Instant now, SnapshotResult result) {
  bool is_state_replaced = false;
  std::visit(Overload{
                 [&](const result::ChunkAdded& r) { maker_.on(r); },
                 [&](const result::SnapshotMade& r) { made(now, r); },
                 [&](const result::SnapshotFailed& r) {
                   output_.trace.push_back("no snapshot was made: " + r.reason);
                   if (maker_.are_files_lost()) {
                     output_.errors.push_back("the data in memory is not saved: " + r.reason +
                                              ". Keep this node running; it tries again");
                   }
                   maker_.on(now, r);
                 },
                 [&](result::ChunkRead& r) { read(now, r); },
                 [&](const result::ReceiveProgress& r) { receiver_.on(r); },
                 [&](const result::ReceiveFailed& r) { receive_failed(r); },
                 [&](result::ReceivedIsWhole& r) { checked(now, r); },
                 [&](result::ColdBytesRead& r) { read(r); },
                 [&](result::ColdBytesReceived& r) {
                   if (const auto whole = cold_files_.on(now, r)) make_room(now, *whole);
                 },
                 [](const result::ColdValuesWritten& /*for_cooling*/) {},
                 [](const result::ColdFilesTidied& /*for_cooling*/) {},
                 [&](result::LoadedSnapshot& r) { is_state_replaced = install(now, r); },
                 [&](result::FetchResult& r) { answer_fetch(r); },
                 [&](result::EntriesLoaded& r) { loaded(r); },
             },
             result);
  return is_state_replaced;
}

void Snapshots::made(Instant now, const result::SnapshotMade& made) {
  const Index last = maker_.on(made);
  free_dropped();  // the old versions of collections
  // A snapshot that was received in the meantime may be newer.
  if (last < core_.snapshot().index) return;
  if (broken_) output_.snapshot_jobs.emplace_back(job::DeleteFile{*broken_});
  broken_.reset();
  newest_ = made.id;
  if (maker_.are_files_lost()) {
    output_.warnings.push_back(
        (made.has_stubs ? "saved the keys" : "saved the data in memory") +
        std::string(", up to log entry ") + std::to_string(last.value()) + ", as snapshot/" +
        storage::snapshot_name(made.id.last, made.id.number) + " in the data folder. " +
        (made.has_stubs ? "The disk has no room for the cold values, so save them with `holdfast "
                          "backup` while this node runs"
                        : "That file is a backup"));
  }
  if (maker_.is_disk_full()) {
    // The usual tail of the log may be all the space that deletes can free.
    const std::size_t log_bytes = maker_.log_bytes_max(machine_);
    core_.compact(last, config_.snapshot_log_for_peers * log_bytes, Index(), log_bytes / 2);
  } else {
    core_.compact(last, log_bytes_for_peers(), first_needed(now));
  }
  output_.trace.push_back("made a snapshot of entry " + std::to_string(last.value()) + ", " +
                          std::to_string(made.id.bytes) + " bytes");
}

bool Snapshots::free_dropped() {
  auto dropped = machine_.take_dropped();
  if (dropped) output_.snapshot_jobs.emplace_back(job::Free{std::move(*dropped)});
  return dropped.has_value();
}

void Snapshots::read(Instant now, result::ChunkRead& chunk) {
  if (!chunk.bytes && chunk.id == newest_) replace_newest(chunk.bytes.error().message());
  sender_.on(now, std::move(chunk), newest_);
}

void Snapshots::loaded(result::EntriesLoaded& loaded) {
  if (!loaded.peer) return archive_feed_.loaded(loaded);
  if (loaded.entries) {
    core_.entries_loaded(loaded.peer, loaded.first, std::move(*loaded.entries));
    return;
  }
  // The entries may have been dropped or overwritten since they were requested.
  const bool are_in_log = core_.log().contains(loaded.first);
  const std::string reason = loaded.entries.error().message();
  if (!core_.entries_loaded(loaded.peer, loaded.first, {})) {
    output_.read_failure = "reading the log failed: " + reason;
  } else if (are_in_log) {
    output_.warnings.push_back("this node can't read old entries of its log (" + reason +
                               "), so node " + std::to_string(loaded.peer.value()) +
                               " gets a snapshot instead. Check the disk");
  }
}

void Snapshots::replace_newest(const std::string& reason) {
  if (broken_ == newest_) return;
  broken_ = newest_;
  maker_.replace();
  output_.warnings.push_back("the newest snapshot seems to be damaged (" + reason +
                             "): this node makes a new one");
}

void Snapshots::checked(Instant now, result::ReceivedIsWhole& whole) {
  if (whole.missing_files.empty()) return make_room(now, whole);
  if (!receiver_.has_whole(whole.id)) return;
  // The old cold files may be deleted for the new ones, so the snapshot must be acceptable.
  if (!core_.accepts({.last = whole.id.last, .membership = {}, .terms = whole.terms})) return;
  output_.trace.push_back("fetches " + std::to_string(whole.missing_files.size()) + " cold files");
  cold_files_.begin(std::move(whole));
}

void Snapshots::make_room(Instant now, const result::ReceivedIsWhole& whole) {
  const storage::SnapshotId& id = whole.id;
  if (!receiver_.has_whole(id)) return;
  if (!core_.accepts({.last = id.last, .membership = {}, .terms = whole.terms})) return;
  const bool is_needed = id.last.index > needless_until();
  if (!is_needed || id.last.term > core_.term()) {
    abandon_receive();
    if (!is_needed) core_.install(now, {.last = id.last, .membership = {}});
    return;
  }
  output_.trace.emplace_back("frees its keys for a snapshot");
  maker_.abandon(0, output_.snapshot_jobs);
  machine_.drop_keys();
  keys_ = Keys::kBeingBuilt;
  if (free_dropped()) output_.snapshot_jobs.emplace_back(job::ReturnMemory{});
  output_.snapshot_jobs.emplace_back(job::FinishReceive{loading_memory_});
}

void Snapshots::receive_failed(const result::ReceiveFailed& failed) {
  if (keys_ == Keys::kBeingBuilt) keys_ = Keys::kMissing;
  receiver_.on(failed);
}

// The received snapshot is durable, so the log may be compacted and the state replaced.
bool Snapshots::install(Instant now, result::LoadedSnapshot& loaded) {
  receiver_.end();
  const bool is_newer = core_.install(now, loaded.meta);
  if (!is_newer && (has_keys() || core_.fault())) {
    output_.snapshot_jobs.emplace_back(job::Free{std::move(loaded.state)});
    return false;
  }
  // If the snapshot is not newer, the core has committed its entries while the state was built.
  // The core then keeps its log and its old snapshot, and hands these entries out as usual.
  is_ahead_of_core_ = !is_newer;
  if (is_newer) newest_ = loaded.id;
  CHECK(loaded.state.applied_index() == loaded.meta.last.index);
  CHECK(loaded.state.applied_index() >= machine_.applied_index());
  maker_.abandon(loaded.state.state_bytes(), output_.snapshot_jobs);
  keys_ = Keys::kPresent;
  // With stubs, the worker keeps only the newest snapshot, and so has deleted the core's.
  if (loaded.has_cooled || (!is_newer && loaded.state.tiering().is_on)) maker_.replace();
  output_.snapshot_jobs.emplace_back(job::Free{std::exchange(machine_, std::move(loaded.state))});
  return true;
}

void Snapshots::skip_installed(std::vector<raft::Committed>& committed) {
  if (committed.empty()) return;
  if (keys_ == Keys::kMissing) {
    output_.read_failure =
        "this node has freed its data for a snapshot that it could not install (" +
        receiver_.trouble() + "), and needs that data now";
  }
  const Index applied = machine_.applied_index();
  if (committed.back().index >= applied) is_ahead_of_core_ = false;
  committed.erase(committed.begin(),
                  std::ranges::upper_bound(committed, applied, {}, &raft::Committed::index));
}

void Snapshots::answer_fetch(result::FetchResult& fetched) {
  using kv::Reply;
  const auto answer = [&](Reply reply) {
    output_.completions.push_back({fetched.key, std::move(reply)});
  };
  const storage::SnapshotId& id = fetched.id;
  if (fetched.is_last_part) leases_.end(fetched.key.client);
  if (!id.last.index && leases_.was_revoked(fetched.wanted_number)) {
    return answer(Reply::error(
        resp::ErrorCode::kSnapshotGone,
        {"this snapshot was deleted, because writes needed its space on the disk. Back up when "
         "clients write less, or enlarge the disk"}));
  }
  if (!id.last.index) {
    return answer(Reply::error(resp::ErrorCode::kSnapshotGone,
                               {"this snapshot was deleted, or none was made yet"}));
  }
  if (!fetched.bytes) return answer(Reply::error("ERR " + fetched.bytes.error().message()));
  // The snapshot's number uses all 64 bits, which a signed integer of the protocol can't hold.
  answer(Reply::array({kv::size_reply(id.last.index.value()), kv::size_reply(id.last.term.value()),
                       Reply::bulk(std::to_string(id.number)), kv::size_reply(fetched.backup_bytes),
                       Reply::bulk(std::move(*fetched.bytes))}));
}

void Snapshots::describe(Status& status) const {
  status.making_snapshot = maker_.is_making();
  status.unsaved_changes = machine_.change_count() - maker_.saved_changes();
  status.snapshots_sending = sender_.count();
  status.snapshots_accepted = sender_.accepted();
  status.snapshot_received = receiver_.received() + cold_files_.received();
  status.snapshot_total = receiver_.total() + cold_files_.total();
  status.snapshot_trouble = core_.is_leader() ? sender_.trouble() : receiver_.trouble();
  if (cold_files_.snapshot() && !cold_files_.trouble().empty())
    status.snapshot_trouble = cold_files_.trouble();
}

}  // namespace holdfast::replica
