#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "kv/cold/cooler.hpp"
#include "kv/index/indexer.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/request/request.hpp"
#include "kv/state/declarations.hpp"
#include "kv/state/eviction.hpp"
#include "kv/state/script_guard.hpp"
#include "kv/state/sessions.hpp"
#include "kv/store/allowance.hpp"
#include "kv/store/feed_writer.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

inline std::string_view sender_name(const Call& call) {
  return call.sender ? call.sender->name : kDefaultUser;
}

// The contents of a StateMachine.
struct State {
  explicit State(const Limits& limits)
      : sessions(limits), checkpoint_interval(limits.checkpoint_interval) {
    databases.report_to(notifier);
    databases.spare_streams_of(feeds);
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // Sets the clocks, and removes sessions and keys that have expired.
  void advance(const EntryHeader& header);
  void keep_up_with_expiries(std::uint64_t before);
  // These two pause before a request, and set `pause`, if `work_done` has reached `work_end`.
  void apply(const CommandBatch& batch, ApplyEvents& events, std::uint64_t work_end);
  void apply(std::string_view payload, ApplyEvents& events, std::uint64_t work_end);
  void apply(const OpenEpoch& batch, ApplyEvents& events);
  void apply(const RaiseRules& batch, ApplyEvents& events);
  void apply(const Evict& batch, ApplyEvents& events);
  void apply(const Renumber& batch, ApplyEvents& events);
  void apply(const SetClockOffset& batch, ApplyEvents& events);
  Reply execute(const CommandBatch& batch, const Call& call, Execution& execution);
  Reply execute(const Call& call, Execution& execution);
  // Executes a pop, and holds the elements that it takes.
  Reply execute_pop(const Call& call, Execution& execution);
  // Executes the request and reports its reply. Returns false if the request is postponed. It
  // also does, and sets `halt`, if the request needs a value that this node can't read.
  bool try_execute(const CommandBatch& batch, const Call& call, Execution& execution,
                   std::uint64_t seq);
  Reply read(const Call& call, const ReadContext& context, std::uint64_t work_max,
             DetachedRead& detached);
  Reply execute_in_slot(const Call& call, Execution& execution);
  // Appends the changes of a request or of advance() to the feeds, and prepares for the next ones.
  void update_feeds();
  // Prefetches the keys of the next commands, at most `count` of them.
  void prefetch(Reader commands, std::size_t count);
  // Adds the entry that was applied last to the history.
  void record(std::string_view payload);
  bool is_checkpoint() const {
    return history != 0 && applied_index.value() % checkpoint_interval == 0;
  }
  // A digest of the state in which `keys` stands for the databases.
  std::uint64_t digest_with(std::uint64_t keys) const;
  std::uint64_t digest_of_next_keys();
  // Encodes the testimonies and the holds. The result is empty if there are none.
  std::string encoded_pops() const;
  std::uint32_t database_after(std::uint32_t number) const;

  Notifier notifier;
  Databases databases;
  Sessions sessions;
  Scripts scripts;
  Libraries libraries;
  ScriptGuard script_guard;
  Users users;
  Subscribers subscribers;
  RequestLimits request_limits;
  Declarations declarations;
  ShardState shards;
  ImportState import;
  Testimonies testimonies;
  Feeds feeds;
  FeedWriter feed_writer{feeds, databases};
  Eviction eviction{databases, feeds};
  Indexer indexer{databases};
  Cooler cooler{databases};
  Sources sources;
  std::uint64_t renumbered_cluster = 0;  // of the last Renumber
  Journal journal{databases, scripts, libraries, notifier};

  std::uint64_t cluster_time_ms = 0;
  // The clock by which sessions expire. It is cluster time without the periods that had no leader,
  // because clients could not use their sessions then.
  std::uint64_t session_time_ms = 0;
  Index applied_index;  // of the last entry that was begun
  // The place at which the application of that entry goes on. The sequence numbers tell which
  // requests of the batch are done.
  struct Pause {
    std::size_t batch_offset = 0;
    std::uint64_t draws = 0;         // see Execution
    std::uint32_t command = 0;       // the next one of the batch
    std::size_t command_offset = 0;  // in CommandBatch::commands
  };
  std::optional<Pause> pause;
  Allowance allowance;  // of the entry
  Halt halt = Halt::kNone;
  bool entry_is_of_first_release = false;  // see kv/compat/first_release.hpp
  Index index_before;                      // of the entry before it
  std::uint32_t rules = kFirstRules;       // the rules in force; see kRules
  // A chain of checksums: each entry's is seeded with the one before. At a checkpoint the chain
  // also gets a digest of the whole state except the keys, and of a part of the keys. So replicas
  // whose logs or states differ have different histories from the next checkpoints on, and for
  // ever. Zero if the rules in force have no history.
  std::uint64_t history = 0;
  NextKeys next_keys;  // the part of the keys that the next checkpoint reads
  std::uint64_t checkpoint_interval;
  // The chunks of the snapshot in progress that were made when it began, until they are taken.
  std::deque<std::string> first_chunks;
  ColdFiles snapshot_files;              // see StateMachine::take_snapshot_files()
  std::uint64_t reported_until_ms = 0;   // see Keyspace::report_expired()
  std::uint32_t compacted_database = 0;  // these two are the place of StateMachine::compact()
  CompactionCursor compacted;
  std::uint64_t work_done = 0;         // by the last entry; see kv/core/work.hpp
  std::uint64_t changes = 0;           // see StateMachine::change_count()
  std::uint64_t client_requests = 0;   // see StateMachine::client_requests()
  PopCounts pop_counts;                // see StateMachine::removals()
  std::vector<std::string_view> args;  // reused, so that parsing does not allocate
  TakenElements taken;                 // by the current pop; reused for the same reason
};

}  // namespace holdfast::kv
