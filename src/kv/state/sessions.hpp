#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "base/slot.hpp"
#include "kv/core/reply.hpp"
#include "kv/state/sessions_snapshot.hpp"
#include "kv/store/session.hpp"

namespace holdfast::kv {

// The sessions of clients that need exactly-once semantics (Thesis §6.3). Their number and the
// replies that they record are limited. At a limit the session that has been idle longest is
// dropped. Later requests of its client are refused, so no request is ever executed twice.
//
// Invariants: Sessions are listed from the longest idle to the last used, so used_ms never
// decreases along the list. Ids increase with every open(), and none is above last_id().
class Sessions {
 public:
  explicit Sessions(const Limits& limits) : limits_(limits) {}

  // Returns the id of the new session, which is above all earlier ids. No two shards give the same.
  std::uint64_t open(Index index, std::uint64_t now_ms, ShardId shard = {});
  // Opens a session with the id that another shard has given it, unless it is open.
  void add(std::uint64_t id, std::uint64_t now_ms);
  bool close(std::uint64_t id);
  void close_all();
  // Drops the sessions that have been idle for session_ttl_ms. Takes time only for these.
  void expire(std::uint64_t now_ms);

  // Returns null if the session is not open. The pointer is valid until the session is dropped.
  Session* find(std::uint64_t id);
  // Records that the session is being used now.
  void touch(Session& session, std::uint64_t now_ms);
  // Forgets the replies to all requests below `lowest_awaited`, because the client has received
  // them.
  void acknowledge(Session& session, std::uint64_t lowest_awaited);
  bool is_full(const Session& session) const;
  // REQUIRES: no reply to this request is recorded.
  void record(Session& session, std::uint64_t request, std::uint64_t command, const Reply& reply,
              std::optional<std::uint16_t> slot = {});
  static const RecordedReply* find_reply(const Session& session, std::uint64_t request);
  // Drops the sessions that have been idle longest, until the replies of all but `spared` take at
  // most `bytes_max`. Small sessions stay, because their number bounds their memory.
  void displace(const Session& spared, std::size_t bytes_max);
  static bool is_small(const Session& session) { return session.reply_bytes <= 512; }

  // For slots that move to another shard: the first function returns what that needs to know of the
  // sessions, and it passes this to the second one.
  std::vector<Session> part_for(SlotSpan span) const;
  void adopt(SlotSpan span, std::vector<Session> arrived, std::uint64_t now_ms);

  std::size_t size() const { return by_id_.size(); }
  std::size_t reply_bytes() const { return reply_bytes_; }  // recorded by all sessions
  std::uint64_t last_id() const { return last_id_; }        // the highest id so far
  std::uint64_t digest() const;
  std::size_t bytes() const;  // approximate size of a snapshot of the sessions

  // Begins a snapshot of the current sessions, and abandons an earlier one that is not finished.
  // The run time depends on the number of sessions, not on their replies.
  void begin_snapshot();
  void end_snapshot() { snapshot_.reset(); }
  bool is_taking_snapshot() const { return snapshot_.has_value(); }
  // Appends the next sessions of the snapshot to a chunk, about `bytes`. Appends nothing and
  // returns false if the snapshot is complete; that ends it. REQUIRES: is_taking_snapshot().
  bool put_snapshot(std::size_t bytes, std::string& chunk);
  std::size_t snapshot_bytes_waiting() const { return snapshot_ ? snapshot_->bytes_waiting() : 0; }

  // These functions build the table from a snapshot: restore_last_id() comes first, then restore()
  // for each session in their order. restore() computes the session's reply_bytes and
  // replies_digest. It returns false if there can be no such session.
  void restore_last_id(std::uint64_t id) { last_id_ = id; }
  bool restore(Session session);

 private:
  using List = std::list<Session>;

  void drop(List::iterator session);
  void insert(Session& session, RecordedReply recorded);
  // Must be called before a session changes.
  void copy_for_snapshot(Session& session);

  Limits limits_;
  List by_use_;
  boost::unordered_flat_map<std::uint64_t, List::iterator> by_id_;
  std::size_t reply_bytes_ = 0;  // of all sessions
  std::uint64_t last_id_ = 0;
  std::optional<SessionsSnapshot> snapshot_;  // nullopt: no snapshot is in progress
};

}  // namespace holdfast::kv
