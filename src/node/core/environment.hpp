#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/address.hpp"
#include "base/spliced_text.hpp"
#include "base/time.hpp"
#include "config/options.hpp"
#include "frontend/core/audit_entry.hpp"
#include "health/host.hpp"
#include "raft/effects.hpp"
#include "replica/core/output.hpp"
#include "storage/count_file.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError, kCritical };

// Says when and where an entry of the audit log was recorded.
struct AuditStamp {
  std::uint64_t unix_ms = 0;
  NodeId node;
  std::uint64_t shard = 0;
};

// Memory whose contents outlive the process. After a power failure they may be older ones.
struct BootMemory {
  std::span<char> bytes = {};
  std::uint64_t boot = 0;  // differs after each boot of the machine; zero only without `bytes`
};

// The connection to one client, provided by the environment. It reports events to the Client that
// Node::accept() returned, until either of the two closes the connection.
class ClientStream {
 public:
  virtual ~ClientStream() = default;
  // Returns true if all bytes were sent at once. Otherwise Client::sent() is called when they have
  // been sent, and send() must not be called again before that.
  virtual bool send(std::string bytes) = 0;
  // The same. Only the node's thread may let go of the pieces.
  virtual bool send_spliced(SplicedText bytes) { return send(std::move(bytes).joined()); }
  // Starts or stops reading from the client. A new stream reads. A send() that has not finished
  // does not stop it.
  virtual void set_reading(bool reads) = 0;
  // Reads the bytes that have arrived by now and gives them to Client::received().
  virtual void read_arrived() = 0;
  // Closes the connection in such a way that the client can still read the last replies.
  // REQUIRES: send() has finished.
  virtual void end() = 0;
  // Closes the connection at once.
  virtual void abort() = 0;
  // The address at which the client has reached this node, HOST:PORT; empty if it is not known.
  virtual std::string local_address() const { return {}; }
};

// The machine that a node runs on. The server implements it with sockets, threads and files, the
// simulator with virtual ones. Only the node calls these functions, while one of its own functions
// runs.
class Environment {
 public:
  virtual ~Environment() = default;

  virtual Instant now() const = 0;                 // monotonic
  virtual std::uint64_t unix_time_us() const = 0;  // the wall clock, in microseconds
  virtual void log(LogLevel level, const std::string& line) = 0;
  // Logs at LogLevel::kInfo whatever the setting log-level says, because clients can change that.
  virtual void log_always(const std::string& line) { log(LogLevel::kInfo, line); }
  // Appends to the audit log, without waiting for the disk. host() reports lost lines.
  virtual void write_audit(const frontend::AuditEntry& /*entry*/, const AuditStamp& /*stamp*/) {}

  // Makes the batches durable, in order. Node::log_persisted() is called when that is done.
  virtual void write_log(std::vector<raft::Persist> batches) = 0;
  // Writes the batches before it returns, if that is likely to be faster than write_log(). Returns
  // true if they are durable. Otherwise the caller must give the remaining `batches` to
  // write_log().
  //
  // While this call waits for a slow disk, the environment may run other turns of the node. A write
  // that takes longer than `patience` counts as slow.
  virtual bool write_log_now(std::vector<raft::Persist>& batches, Duration patience) = 0;
  // Writes the counts beside the log, which must not wait for them. Node::counts_stored() is called
  // when that is done. REQUIRES: the previous write is done.
  virtual void store_counts(const storage::Counts& /*counts*/) {}
  // Returns this many bytes for node::NoteFile, or none if that fails. The node calls this once,
  // from its constructor.
  virtual BootMemory map_pop_notes(std::size_t /*size*/) { return {}; }
  // Runs the jobs in order. Node::snapshot_done() is called for each job that has a result.
  virtual void run(std::vector<replica::SnapshotJob> jobs) = 0;
  // Executes the read while the node continues. Node::read_done() is called with the result.
  virtual void run(replica::LongRead read) = 0;
  // Executes the reads side by side. Node::cold_read_done() is called for each.
  virtual void run(std::vector<kv::ColdRead> reads) = 0;

  // Keeps connections to these peers, and to no others, from now on. If a peer can't be reached at
  // one of its addresses, the next one is tried. PeerEvents reports when connections are
  // established or break.
  virtual void connect_to(const std::map<NodeId, std::vector<Address>>& peers) = 0;
  virtual bool is_connected(NodeId peer) const = 0;
  // Sends the messages to their receivers. A message is lost if there is no connection.
  virtual void send(std::vector<replica::Outgoing> messages) = 0;
  // Reads the messages of peers that have arrived by now, and gives them to
  // PeerEvents::peer_message().
  virtual void read_peers() = 0;
  // The node begins work that may take long. Until end_work(), the environment sends `alive` to all
  // peers at the interval of heartbeats, for at most `patience`. A node that is busy for longer
  // hangs, and must not remain the leader. REQUIRES: until then, the node calls none of
  // connect_to(), send() and read_peers().
  virtual void begin_work(wire::Alive alive, Duration patience) = 0;
  virtual void end_work() = 0;

  virtual void stop_accepting_clients() = 0;

  // CONFIG SET wants these options. Returns why the machine can't follow them, if it can't.
  virtual std::optional<std::string> prepare_for(const config::Options& /*wanted*/) { return {}; }
  // The node's options have changed, by CONFIG SET or by a reload.
  virtual void options_changed(const config::Options& /*before*/) {}

  // Memory that the process has allocated; compared with --maxmemory.
  virtual std::size_t allocated_bytes() const = 0;
  // The unused room in the pages that hold this memory.
  virtual std::size_t wasted_bytes() const { return 0; }
  // Calls `move`, whose new blocks then fill the room in pages that are in use anyway. Its argument
  // tells whether it would help to move a block.
  using MemoryMove = std::function<void(const collection::Compaction::IsSparse&)>;
  virtual void move_memory(const MemoryMove& move) {
    move([](const void* /*block*/) { return false; });
  }
  // Names and values for INFO that only the environment knows: process id, processor time, memory.
  virtual std::vector<std::pair<std::string, std::string>> process_info() const = 0;
  virtual void reset_statistics() {}  // among those values, for CONFIG RESETSTAT
  // Returns the last measurements of the machine, without waiting for it.
  virtual health::Host host() const { return {}; }
  // Keeps a line about the last backups for the next start, without waiting for the disk. It may
  // be lost.
  virtual void keep_backup_record(const std::string& /*line*/) {}
  virtual std::string backup_record() const { return {}; }

  // For tests: blocks the node for this long (DEBUG SLEEP).
  virtual void sleep(Duration duration) = 0;
  // For tests: drops all messages to and from these peers until the next call (RAFT CUT).
  virtual void cut(const std::set<NodeId>& peers) = 0;
};

// How the environment reports events of peers to the node. On a new connection, each side first
// introduces itself with a Hello.
class PeerEvents {
 public:
  virtual ~PeerEvents() = default;
  // The hello with which this node introduces itself to the peer.
  virtual wire::Hello hello_to(NodeId peer) const = 0;
  // Returns why the sender of this hello must be refused, or nothing if it is accepted. `connected`
  // is the hello of an existing connection from a node with the same id; null if there is none.
  // Must be called for each hello, since the node may learn from it that its own data is outdated.
  virtual std::optional<std::string> objection_to(const wire::Hello& hello,
                                                  const wire::Hello* connected) = 0;
  virtual bool is_member(NodeId peer) const = 0;
  // A peer sent this hello on a new connection, and was accepted.
  virtual void peer_introduced(const wire::Hello& hello) = 0;
  virtual void peer_message(NodeId from, wire::PeerMessage message) = 0;
  // Part of a large message has arrived, and the rest is on its way.
  virtual void peer_is_sending(NodeId from) = 0;
  // A connection to the peer broke or was established again, so messages may be lost.
  virtual void peer_link_reset(NodeId peer) = 0;
  // The peer has closed its connections, most likely because its process ended. This is only a
  // hint: it may be wrong, and it is not given when the peer's machine or the network fails.
  virtual void peer_lost(NodeId peer) = 0;
};

}  // namespace holdfast::node
