#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "kv/acl/users.hpp"
#include "kv/core/call.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/import_state.hpp"
#include "kv/core/request_budget.hpp"
#include "kv/store/databases.hpp"

namespace holdfast::kv {

// Only the commands in kv/request use these.
class Declarations;
struct Executor;
class Feeds;
class FeedWriter;
class Journal;
class Libraries;
class ScriptGuard;
class ScriptObserver;
class Scripts;
class Sessions;
struct ShardState;
class SlotGuard;
class Subscribers;

// The data that a write command may read and change, and properties of the log entry that has it.
struct Execution {
  const Executor& executor;
  Databases& databases;
  Sessions& sessions;
  Scripts& scripts;
  Libraries& libraries;
  Users& users;
  Subscribers& subscribers;
  Notifier& notifier;
  RequestLimits& request_limits;
  ImportState& import;
  Journal& journal;
  Feeds& feeds;
  Declarations& declarations;
  ShardState& shards;
  ScriptGuard& guard;
  Index index;                    // of the log entry
  std::uint64_t session_time_ms;  // at the log entry; see State::session_time_ms
  std::uint32_t value_bytes_max;  // longest value that a command of the batch may make
  std::uint32_t rules;            // the rules in force; see kRules
  std::uint64_t& work_done;       // by the requests of the log entry so far
  KeyNames* keys_read = nullptr;  // see ReadContext
  std::uint64_t draws = 0;        // random numbers used so far by commands of the batch
  // The longest value that a write command may reply with. It must check this before it changes
  // anything. Only transactions set a limit, and only before feature::kUndo.
  std::size_t replied_bytes_max = SIZE_MAX;
  std::uint32_t database = 0;    // the one in which the command is executed
  std::uint64_t noted_work = 0;  // see note_work()
  ScriptLimits limits = {};
  // These are set from feature::kMemoryBudget on.
  MemoryBudget memory = {};
  const User* user = nullptr;          // who sent the request; null: one who has all rights
  RequestBudget* budget = nullptr;     // of the transaction or script that is being executed
  bool is_refused_for_memory = false;  // the outcome of the last execute_request()
  bool needs_undo = false;    // the request is a single command that may throw after a change
  bool is_postponed = false;  // see ApplyEvents::postpones_for()
  // These two are set by a command for the rest of its request. With the first one, an error ends
  // and undoes a transaction. The second one becomes `import` if the transaction is committed.
  bool aborts_at_error = false;
  std::optional<ImportState> import_after = {};
  SlotGuard* slots = nullptr;              // of the request; null if the store has no shards
  std::string_view sender = kDefaultUser;  // the name of the user, whatever its rights are
  FeedWriter* feed_writer = nullptr;  // unlike that of the notifier, also while there is no feed
  bool has_flushed = false;     // the request has flushed database 0, but may have been undone
  bool copies_catalog = false;  // another shard decides which indexes there are
  ScriptObserver* script_observer = nullptr;
  AuditedCalls audited_calls = {};  // of the current request
  TakenElements* taken = nullptr;   // is set while the request is a pop whose elements are held
  Testimonies* testimonies = nullptr;
  PopCounts* pop_counts = nullptr;

  Keyspace& keyspace() const { return databases[database]; }
  Holds& holds() const { return databases.holds(); }
  // A command tells here of the work that work_of() can't know in advance.
  void note_work(std::uint64_t work) { noted_work += std::min(work, kWorkMax - noted_work); }
  // A seed for random choices. Each command gets another one, but it is equal on all replicas.
  // Lua's generator begins with related numbers if its seeds are related, so the bits are mixed.
  std::uint64_t next_seed() {
    ++draws;
    if (!has(rules, feature::kEvenDraws)) return index.value() + (draws << 48);
    return Prng(Prng(index.value()).next() + draws).next();
  }
};

// The state that a read may use.
struct Reading {
  const Executor& executor;
  const Databases& databases;
  const Scripts& scripts;
  const Libraries& libraries;
  const Users& users;
  const Subscribers& subscribers;
  const RequestLimits& request_limits;
  const ImportState& import;
  ScriptGuard& guard;
  std::uint32_t rules;  // the rules in force; see kRules
  std::uint32_t database;
  ScriptLimits limits;
  ReadContext context;
  // These are as in Execution.
  RequestBudget* budget = nullptr;
  SlotGuard* slots = nullptr;
  std::string_view sender = kDefaultUser;
};
inline Reading reading_of(const Execution& execution, const ReadContext& context) {
  return {.executor = execution.executor,
          .databases = execution.databases,
          .scripts = execution.scripts,
          .libraries = execution.libraries,
          .users = execution.users,
          .subscribers = execution.subscribers,
          .request_limits = execution.request_limits,
          .import = execution.import,
          .guard = execution.guard,
          .rules = execution.rules,
          .database = execution.database,
          .limits = execution.limits,
          .context = context,
          .budget = execution.budget,
          .slots = execution.slots,
          .sender = execution.sender};
}

// Must be called if --max-value-bytes refuses a string that Redis accepts by default.
inline void stop_for_value_size(const Execution& execution) {
  if (execution.budget != nullptr) execution.budget->stop(Limit::kValueSize);
}
// `size` is needed only if it may be above the limit of Redis.
inline Reply too_long(const Execution& execution, std::uint64_t size = 0) {
  constexpr std::uint64_t kRedisBytesMax = 512 << 20;
  if (size <= kRedisBytesMax) stop_for_value_size(execution);
  return string_too_long(execution.value_bytes_max);
}
inline Reply value_or_null(const Entry* entry) {
  return entry == nullptr ? Reply::null() : Reply::bulk(entry->value());
}
inline std::string_view view_or_empty(const Entry* entry) {
  return entry == nullptr ? std::string_view() : entry->view();
}
// Whether a write command may reply with this value.
inline bool may_reply_with(std::string_view value, const Execution& execution) {
  return value.size() <= execution.replied_bytes_max;
}

}  // namespace holdfast::kv
