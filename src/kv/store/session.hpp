#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/slot_set.hpp"
#include "kv/core/value.hpp"

namespace holdfast::kv {

// Limits of the sessions. They influence replies, so they must be the same on every node. That is
// why they are constants of the version and not settings. (Tests choose smaller ones.)
struct Limits {
  std::size_t sessions_max = 10'000;
  std::size_t session_replies_max = 128;          // per session
  std::size_t session_reply_bytes_max = 1 << 20;  // per session; the last reply may exceed it
  std::size_t reply_bytes_max = 256 << 20;        // of all sessions together
  std::uint64_t session_ttl_ms = 60 * 60 * 1000;  // session time since the last request
  // Log entries from one checkpoint to the next; see State::history.
  std::uint64_t checkpoint_interval = 4096;
};

// The reply to a request, kept until the client acknowledges it.
struct RecordedReply {
  std::uint64_t request = 0;
  std::uint64_t command = 0;  // fingerprint, to detect a request number that is used twice
  Value encoded;
  // The reply moves with this slot. One from before the store had shards is copied with each.
  std::optional<std::uint16_t> slot = {};

  // The size decides which requests are refused and which sessions are dropped, so it must not
  // depend on a compiler's sizeof.
  std::size_t bytes() const { return kOverheadBytes + encoded.size(); }
  static constexpr std::size_t kOverheadBytes = 64;
};

struct Session {
  std::uint64_t id = 0;
  std::uint64_t used_ms = 0;                // session time of the last request
  std::uint64_t lowest_awaited = 1;         // lower requests are acknowledged and forgotten
  std::vector<RecordedReply> replies = {};  // by request number, none below lowest_awaited
  std::size_t reply_bytes = 0;              // sum of the replies' bytes()
  std::uint64_t replies_digest = 0;         // sum of the replies' digests
  std::size_t snapshot_position = 0;        // see SessionsSnapshot
  // The slots for which this shard may lack replies, so that it can't tell a repetition.
  SlotSet excluded = {};
};

}  // namespace holdfast::kv
