#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "collection/compaction.hpp"
#include "kv/acl/users.hpp"
#include "kv/cold/damage.hpp"
#include "kv/cold/needed_values.hpp"
#include "kv/commands/waiting.hpp"
#include "kv/core/import_state.hpp"
#include "kv/core/removals.hpp"
#include "kv/core/request_limits.hpp"
#include "kv/request/command_table.hpp"
#include "kv/request/detached_read.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/subscribers.hpp"
#include "kv/store/apply_events.hpp"
#include "kv/store/key_tables.hpp"
#include "kv/store/keyspace_snapshot.hpp"
#include "kv/store/rooms.hpp"
#include "kv/store/session.hpp"

namespace holdfast::kv {

class Activity;
class Allowance;
class Cooler;
class Declarations;
class Eviction;
class Holds;
class IndexDefinitions;
class Indexer;
class Keyspace;
class ScriptGuard;
class Scripts;
class Testimonies;
class Throttle;
struct State;

// The numbers that INFO shows for a database.
struct DatabaseCounts {
  std::uint32_t number = 0;
  std::size_t keys = 0;
  std::size_t expiring = 0;          // keys that have an expiry
  std::uint64_t mean_expiry_ms = 0;  // of these keys; zero: there are none
  std::size_t hashes_expiring = 0;   // hashes with fields that have an expiry
};

// Says whether the last call of StateMachine::apply() has ended at a cold value that it can't read.
enum class Halt : std::uint8_t {
  kNone,
  kBeforeRequest,  // the request has had no effect, and the next call tries it again
  kInsideRequest,  // the state is half changed, and must not be used any more
};

// The replicated state: the keys, the sessions, the scripts, the progress of each source node, and
// cluster time.
// It is a pure function of the applied entries: it uses no clock, no random numbers, and no order
// of an unordered container.
//
// Each command of a source node is applied at most once and in order:
// - A command is applied only if it belongs to the source node's current epoch and has the next
//   sequence number.
// - A lower sequence number was applied before and is ignored. A higher one is reported as a gap.
// - A batch of any other epoch is ignored.
// - If one entry has two OpenEpoch batches of the same source node, the second is ignored, so that
//   an epoch belongs to one process only.
//
// Reads may come through the log as well. They see the state at their position in the log.
class StateMachine {
 public:
  explicit StateMachine(Limits limits = {});
  ~StateMachine();
  StateMachine(StateMachine&&) noexcept;
  StateMachine& operator=(StateMachine&&) noexcept;

  // Applies the payload of the log entry at `index`. It was written by put_entry_header() and
  // put_batch(), or it is empty (a no-op entry). Returns the work that this call has done.
  //
  // After `work_max`, it pauses before the next request of the entry. is_inside_entry() is true
  // then, and the next call must be for the same entry. Pauses change no result. During a pause,
  // the state may be read, but its digest means nothing, and no snapshot may begin.
  // REQUIRES: `index` is above applied_index().
  std::uint64_t apply(Index index, std::string_view payload, ApplyEvents& events,
                      std::uint64_t work_max = UINT64_MAX);
  bool is_inside_entry() const;
  Halt halt() const;  // is_inside_entry() is true during a halt
  // EntryRequests::position() of the request before which the entry has paused; otherwise zero.
  std::size_t position_in_entry() const;
  // Visits the cold values and parts that the request declares and needs, without reading them. It
  // stops when their weight exceeds `bytes_max`, unless that is zero.
  void for_each_cold_record(const Call& call, std::uint64_t bytes_max,
                            absl::FunctionRef<void(const NeededRecord&)> visit) const;
  // Loads these records. Returns false if one can't be read.
  bool can_read_values_of(const Call& call, std::uint64_t bytes_max) const;
  // Whether the request may load further parts of a declared key for which `is_meant` is true.
  bool may_load_any_part(const Call& call,
                         absl::FunctionRef<bool(std::string_view)> is_meant) const;
  const Allowance& allowance() const;  // of the last entry
  std::uint64_t take_value_lookups();  // see Databases::count_lookup()

  // Answers a command that does not write. Returns an error reply if the command is unknown or has
  // a wrong number of arguments. A read changes nothing, so it does not matter whether the rules in
  // force have the command.
  Reply read(Args words, const ReadContext& context = {}) const;
  // The same, but a read that takes more than `work_max` may be put into `detached` instead of
  // being executed. The reply is null then.
  Reply read(const Call& call, const ReadContext& context, std::uint64_t work_max,
             DetachedRead& detached) const;
  // Returns an error if the command, or one inside it, needs newer rules than those in force and
  // than `coming`, the rules that the leader is about to put in force. Such a write must not be
  // proposed, because other nodes may not know the command.
  std::optional<Reply> check_rules(const Call& call, std::uint32_t coming = 0) const;
  // Whether a command that runs a script can be executed as a read. False if that is not known:
  // EVAL must go through the log once, so that all nodes keep the script.
  // REQUIRES: the call's row has flag::kRunsScript.
  bool is_read(const Call& call) const;
  // Whether the command runs a script or a function that has the flag no-writes.
  bool has_no_writes_flag(const Call& call) const;
  // See kv/commands/waiting.hpp.
  std::optional<Waiting> waiting_of(const Call& call, std::span<std::string> words) const;
  std::uint64_t available(const Awaited& awaited) const;
  // Makes reads of these keys that follow soon faster. Uses at most kPrefetchMax keys.
  void prefetch(std::uint32_t database, std::span<const std::string_view> keys) const;

  // Returns the keys that FLUSHALL and FLUSHDB have removed, or nullopt if there are none.
  // Destroying the result takes time for every key, so do it on a thread that nobody waits for.
  // Until this function is called, the removed keys stay in memory.
  std::optional<StateMachine> take_dropped();
  // Removes all keys like FLUSHALL, but without a log entry, and abandons a snapshot. The users and
  // the rules remain. This state must not apply entries or answer reads afterwards.
  void drop_keys();

  SourceProgress progress_of(NodeId source) const;
  // Whether the session is open and has recorded the reply to this request.
  bool has_recorded_reply(std::uint64_t session, std::uint64_t request) const;

  // When the leader must propose an entry to remove expired keys: the earliest expiry of any key,
  // which may be in the past. nullopt if no key expires.
  std::optional<std::uint64_t> next_expiry_ms() const;
  // Whether the read may see a key or field that would be gone at this cluster time.
  bool may_see_due_key(const Call& call, std::uint64_t time_ms) const;
  bool is_feed(std::string_view key) const;  // whether it is a feed's stream in any database

  Index applied_index() const;  // of the last entry that was applied completely
  // The rules in force; see kRules. If this version does not know them, it must apply no further
  // entry.
  std::uint32_t rules() const;
  std::uint64_t renumbered_cluster() const;  // of the last Renumber; zero if there was none
  // The setting notify-keyspace-events, which is the same on all nodes.
  const EventSetting& key_events() const;
  const RequestLimits& request_limits() const;
  bool splits_cross_slot_commands() const { return request_limits().splits_commands; }
  std::uint64_t digest_of_settings() const;  // see ClusterSettings; includes the indexes
  const ImportState& import_state() const;
  Eviction& eviction();  // valid until another state is assigned to this object
  const Eviction& eviction() const;
  Indexer& indexer();  // valid as long as eviction()
  const Indexer& indexer() const;
  const IndexDefinitions& index_definitions() const;
  // Whether the read needs further steps of the indexer.
  bool awaits_indexer(const Call& call) const;
  // See Indexer::limit_memory(). A limit of zero means that there is none.
  std::string limit_indexes(std::uint64_t limit_bytes, std::uint64_t kept_bytes_max,
                            const std::function<std::uint64_t()>& heap_bytes);
  const Keyspace& keyspace(std::uint32_t database) const;  // valid until the state changes
  // For tools only: a change outside the log would make a replica differ from the others.
  Keyspace& keyspace_to_change(std::uint32_t database);
  // For kv/machine, and for the checks of the simulator and the tests.
  State& contents() { return *state_; }
  const State& contents() const { return *state_; }
  std::uint64_t footprint() const;  // see kv/core/memory_budget.hpp
  // An estimate of the memory of the keys, holds, indexes, scripts and recorded replies. It is
  // closer than the footprint, but differs between replicas. A cold value counts only with its
  // stub.
  std::uint64_t memory() const;
  const Tiering& tiering() const;
  ColdTotals cold_totals() const;
  // The bytes that all data takes on a disk, and their limit; see Tiering::disk_bytes_max().
  std::uint64_t footprint_on_disk() const;
  std::uint64_t disk_bytes_max() const;
  // Both results are valid as long as that of eviction().
  Cooler& cooler();
  Repairs repairs();
  // Does a step of a walk through all keys, and returns true at its end. During a snapshot it does
  // nothing.
  bool compact(collection::Compaction& compaction);
  // See StoredKeys::sweep().
  bool needs_sweep() const;
  void sweep(std::uint64_t members);
  // Drops compiled copies of scripts and functions as this node's setting demands, from now on.
  void limit_compiled_code(std::uint64_t maxmemory);
  const Users& users() const;
  const Subscribers& subscribers() const;
  const Holds& holds() const;
  const Testimonies& testimonies() const;
  const Declarations& declarations() const;
  const ShardState& shards() const;
  std::string catalog() const;                   // see Catalog::encoded()
  std::string metadata_of(SlotSpan span) const;  // see Incoming::metadata
  const Scripts& kept_scripts() const;
  const ScriptGuard& script_guard() const;
  Throttle& throttle_of_reads() const;  // is no part of the replicated state
  // Holds until another state is assigned to this object. `activity` may be null.
  void show_activity_in(Activity* activity);
  std::uint64_t cluster_time_ms() const;
  // A digest of the whole state, equal on two replicas with the same applied index. The run time
  // depends on the number of sessions and on the keys of the slots that have changed since the last
  // call.
  std::uint64_t digest();
  // A cheap digest with which replicas notice that their states differ: a checksum of all entries
  // so far, and of another part of the state each time. It exists at a checkpoint only, which is
  // the same entry on every replica. nullopt after all other entries.
  std::optional<std::uint64_t> digest_to_compare() const;
  // The same checksum after any entry. It has seen the state only up to the last checkpoint.
  std::optional<std::uint64_t> history() const;
  std::size_t key_count() const;                  // in all databases
  std::vector<DatabaseCounts> databases() const;  // those that have keys
  // These counts are not part of the state: they begin at zero in a state that is built from a
  // snapshot.
  Removals removals() const;
  // Commands that this object has executed and that have changed a key. This is not part of the
  // state either.
  std::uint64_t change_count() const;
  // In a store with shards, the logged requests of clients and the reads of keys that this object
  // has executed. A move of slots gives way while the number rises.
  std::uint64_t client_requests() const;
  struct ScriptCounts {
    std::size_t scripts = 0;
    std::size_t libraries = 0;
    std::size_t functions = 0;
    std::size_t bytes = 0;          // length of all sources
    std::size_t library_bytes = 0;  // the part of the libraries
  };
  ScriptCounts scripts() const;
  // The work that the last log entry took, and the work that a command would take now; see
  // kv/core/work.hpp.
  std::uint64_t work_of_last_entry() const;
  std::uint64_t estimate_work(const Call& call) const;
  std::size_t session_count() const;
  std::size_t session_reply_bytes() const;  // limited by Limits::reply_bytes_max

  // A snapshot of the state is made of chunks, which are taken one by one while the state keeps
  // changing. A StateBuilder makes a state of them. Changes never wait for the snapshot: a pair or
  // session that changes before a chunk contains it is copied first.
  //
  // begin_snapshot() begins a snapshot of the current state, and abandons an earlier one that is
  // not finished. Its run time depends on the number of sessions and source nodes.
  void begin_snapshot();
  bool is_taking_snapshot() const;
  // Returns the next chunk. It has about `bytes` bytes, or more if a single value or session is
  // longer, and the run time is proportional. Returns an empty string if there is no snapshot or if
  // it is complete; is_taking_snapshot() is false then.
  std::string next_state_chunk(std::size_t bytes);
  // Returns the cold files that the chunks of the last snapshot name. If there are any, the
  // snapshot must end with their list; see chunk_of_files().
  ColdFiles take_snapshot_files();
  // The extra memory for the snapshot: copies of what has changed, and keys that FLUSHALL has
  // removed, until a chunk contains them. At most what state_bytes() was when the snapshot began.
  std::size_t snapshot_bytes_waiting() const;
  void abandon_snapshot();
  // The approximate size of a snapshot of the current state.
  std::size_t state_bytes() const;

 private:
  friend class StateBuilder;
  explicit StateMachine(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace holdfast::kv
