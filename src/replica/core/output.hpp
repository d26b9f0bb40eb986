#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "kv/store/loaded_values.hpp"
#include "raft/effects.hpp"
#include "replica/core/long_read.hpp"
#include "replica/core/snapshot_jobs.hpp"
#include "replica/core/types.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// A message for a peer.
struct Outgoing {
  NodeId to;
  wire::PeerMessage message;
};

// Something that happened in the log and may concern any client of this node.
struct Notice {
  struct Published {
    std::string channel;
    std::string text;
    bool is_sharded = false;   // by SPUBLISH
    std::uint64_t client = 0;  // published it; zero: no client of this node
    std::size_t position = 0;  // see kv::Notifier::position
    std::uint64_t number = 0;  // see kv::Message::number
    Index index = {};          // of the log entry
    ShardId shard = {};        // whose log it is; zero for that of this node
  };
  struct Changed {
    std::optional<std::string> key;  // nullopt: all keys may have changed
    std::uint64_t client = 0;  // changed it; zero: a client of another node, or the key expired
    ShardId shard = {};        // as above
  };
  // The state was replaced by a snapshot. So messages are missing, and all keys may have changed.
  struct Skipped {};

  std::size_t completions_before = 0;  // this many elements of Output::completions come first
  std::variant<Published, Changed, Skipped> what;
};

// A command that a script of this node's clients has called.
struct ScriptCall {
  std::uint32_t database = 0;
  std::vector<std::string> words;
};

// Such a command that has replied with an error.
struct FailedScriptCall {
  std::string_view name;  // from the command table
  kv::Reply error;        // null if it became the error of the whole script
  bool was_executed = false;
};

// A request that this process has put into the log, and whose scripts have called audited commands.
struct AuditedScript {
  std::string user;
  std::string address;
  kv::AuditedCalls calls;
};

// The work that the caller of a Replica must do after a turn.
struct Output {
  // To be written to the log in this order; Replica::persisted() then takes the newest ticket.
  std::vector<raft::Persist> persist;
  std::vector<Outgoing> messages;
  std::vector<Completion> completions;
  // Only those that Replica::set_interest() asks for. Completions and notices together have the
  // order of the log: a read's reply comes after the notices of all changes that the read has seen,
  // and before those of all later changes. Only the reply to a LongRead may come later.
  std::vector<Notice> notices;
  // How often the scripts of this node's clients have called each command. `script_calls` has the
  // calls themselves, if Replica::set_interest() asks for them. Scripts that were executed as reads
  // are left out.
  std::map<std::string_view, std::uint64_t> script_call_counts;
  std::vector<ScriptCall> script_calls;
  std::size_t script_call_bytes = 0;                  // beyond a limit, further calls are left out
  std::vector<FailedScriptCall> failed_script_calls;  // at most a thousand
  std::vector<AuditedScript> audited_scripts;
  // To be run by the SnapshotWorker in this order; the results go to Replica::job_done().
  std::vector<SnapshotJob> snapshot_jobs;
  // To be executed in any order; the results go to Replica::job_done().
  std::vector<LongRead> long_reads;
  // To be executed side by side; the results go to Replica::job_done().
  std::vector<kv::ColdRead> cold_reads;
  // The clients whose search has begun to wait for a thread.
  std::vector<std::uint64_t> delayed_searches;
  // Set in the first turn and whenever the membership changes: the nodes to be connected to.
  std::optional<raft::Membership> membership;
  std::vector<std::string> trace;     // for debug logs
  std::vector<std::string> warnings;  // for the operator
  std::vector<std::string> errors;    // for the operator, who must do something
  // This node was removed from the cluster and must be shut down.
  bool removed = false;
  // The disk can't read log entries that are not applied yet, or a snapshot for which the keys were
  // freed. The node must stop, and show this text.
  std::optional<std::string> read_failure;
  // Evidence that safety is broken, for example a second leader in one term. The node must be
  // stopped at once and this text be shown to the operator.
  std::optional<std::string> fault;
};

}  // namespace holdfast::replica
