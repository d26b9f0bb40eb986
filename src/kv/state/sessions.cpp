#include "kv/state/sessions.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

// Session ids are derived from the log index. So after the data of a cluster was deleted, an old id
// hardly ever names a session of the new cluster. Ids stay below 2^53 for a very long time, so they
// also fit into a double.
constexpr std::uint64_t kIdsPerIndex = 1024;

std::uint64_t digest_of(const RecordedReply& reply) {
  return checksum(reply.encoded.view(), reply.request * kMixing ^ reply.command);
}

}  // namespace

std::uint64_t Sessions::open(Index index, std::uint64_t now_ms, ShardId shard) {
  std::uint64_t id = std::max(index.value() * kIdsPerIndex, last_id_ + 1);
  if (shard) id += (shard.value() + kShardsMax - id % kShardsMax) % kShardsMax;
  add(id, now_ms);
  return id;
}

void Sessions::add(std::uint64_t id, std::uint64_t now_ms) {
  if (by_id_.contains(id)) return;
  while (!by_use_.empty() && by_use_.size() >= limits_.sessions_max) drop(by_use_.begin());
  last_id_ = std::max(last_id_, id);
  by_use_.push_back(Session{.id = id, .used_ms = now_ms});
  by_id_.emplace(id, std::prev(by_use_.end()));
}

void Sessions::close_all() {
  while (!by_use_.empty()) drop(by_use_.begin());
}

bool Sessions::close(std::uint64_t id) {
  const auto at = by_id_.find(id);
  if (at == by_id_.end()) return false;
  drop(at->second);
  return true;
}

void Sessions::expire(std::uint64_t now_ms) {
  while (!by_use_.empty() && now_ms - by_use_.front().used_ms >= limits_.session_ttl_ms) {
    drop(by_use_.begin());
  }
}

void Sessions::drop(List::iterator session) {
  reply_bytes_ -= session->reply_bytes;
  by_id_.erase(session->id);
  if (snapshot_ && session->snapshot_position != 0) snapshot_->take(*session);
  by_use_.erase(session);
}

Session* Sessions::find(std::uint64_t id) {
  const auto at = by_id_.find(id);
  return at == by_id_.end() ? nullptr : &*at->second;
}

void Sessions::touch(Session& session, std::uint64_t now_ms) {
  CHECK(now_ms >= by_use_.back().used_ms);
  copy_for_snapshot(session);
  session.used_ms = now_ms;
  by_use_.splice(by_use_.end(), by_use_, by_id_.find(session.id)->second);
}

void Sessions::acknowledge(Session& session, std::uint64_t lowest_awaited) {
  if (lowest_awaited <= session.lowest_awaited) return;
  copy_for_snapshot(session);
  session.lowest_awaited = lowest_awaited;
  const auto end =
      std::ranges::lower_bound(session.replies, lowest_awaited, {}, &RecordedReply::request);
  for (auto reply = session.replies.begin(); reply != end; ++reply) {
    session.reply_bytes -= reply->bytes();
    reply_bytes_ -= reply->bytes();
    session.replies_digest -= digest_of(*reply);
  }
  session.replies.erase(session.replies.begin(), end);
  if (session.replies.capacity() > 2 * session.replies.size() + 4) session.replies.shrink_to_fit();
}

bool Sessions::is_full(const Session& session) const {
  return session.replies.size() >= limits_.session_replies_max ||
         session.reply_bytes >= limits_.session_reply_bytes_max;
}

void Sessions::record(Session& session, std::uint64_t request, std::uint64_t command,
                      const Reply& reply, std::optional<std::uint16_t> slot) {
  std::string encoded;
  Writer out(encoded);
  encode(reply, out);
  encoded.shrink_to_fit();
  insert(session, {request, command, Value(std::move(encoded)), slot});
}

void Sessions::insert(Session& session, RecordedReply recorded) {
  const std::uint64_t request = recorded.request;
  copy_for_snapshot(session);
  session.reply_bytes += recorded.bytes();
  reply_bytes_ += recorded.bytes();
  session.replies_digest += digest_of(recorded);
  const auto at = std::ranges::lower_bound(session.replies, request, {}, &RecordedReply::request);
  CHECK(at == session.replies.end() || at->request != request);
  session.replies.insert(at, std::move(recorded));
  // This session was used last, so it is at the end of the list and is never dropped here.
  while (reply_bytes_ > limits_.reply_bytes_max && by_use_.size() > 1) drop(by_use_.begin());
}

void Sessions::displace(const Session& spared, std::size_t bytes_max) {
  auto next = by_use_.begin();
  while (next != by_use_.end() && reply_bytes_ - spared.reply_bytes > bytes_max) {
    const auto session = next++;
    if (session->id != spared.id && !is_small(*session)) drop(session);
  }
}

std::vector<Session> Sessions::part_for(SlotSpan span) const {
  std::vector<Session> part;
  for (const Session& session : by_use_) {
    if (session.excluded.covers(span)) continue;
    Session& moving = part.emplace_back(Session{.id = session.id,
                                                .lowest_awaited = session.lowest_awaited,
                                                .excluded = session.excluded.within(span)});
    for (const RecordedReply& reply : session.replies) {
      if (span.contains(reply.slot.value_or(span.first))) moving.replies.push_back(reply);
    }
  }
  return part;
}

// A session may have expired at either shard, with replies that its client still awaits. So it is
// valid for the new slots only if it has come with them, and for the others only if it was here.
void Sessions::adopt(SlotSpan span, std::vector<Session> arrived, std::uint64_t now_ms) {
  for (Session& session : by_use_) {
    copy_for_snapshot(session);
    session.excluded.add(span);
  }
  for (Session& other : arrived) {
    if (find(other.id) == nullptr) {
      if (other.id == 0 || (other.replies.empty() && size() >= limits_.sessions_max)) continue;
      add(other.id, now_ms);
      by_use_.back().excluded = SlotSet({0, kHomeSlot});
    }
    Session& session = *find(other.id);
    touch(session, now_ms);
    session.excluded.remove(span);
    session.excluded.add(other.excluded);
    acknowledge(session, other.lowest_awaited);
    for (RecordedReply& reply : other.replies) {
      if (reply.request >= session.lowest_awaited && find_reply(session, reply.request) == nullptr)
        insert(session, std::move(reply));
    }
  }
}

const RecordedReply* Sessions::find_reply(const Session& session, std::uint64_t request) {
  const auto at = std::ranges::lower_bound(session.replies, request, {}, &RecordedReply::request);
  return at == session.replies.end() || at->request != request ? nullptr : &*at;
}

std::uint64_t Sessions::digest() const {
  std::string bytes;
  Writer out(bytes);
  out.put(last_id_);
  for (const Session& session : by_use_) {
    out.put(session.id);
    out.put(session.used_ms);
    out.put(session.lowest_awaited);
    out.put(session.replies_digest);
    if (!session.excluded.empty()) session.excluded.encode(out);
  }
  return checksum(bytes);
}

std::size_t Sessions::bytes() const {
  return size() * kSessionBytes + reply_bytes_;
}

void Sessions::begin_snapshot() {
  snapshot_.emplace();
  for (Session& session : by_use_) snapshot_->add(session);
}

bool Sessions::put_snapshot(std::size_t bytes, std::string& chunk) {
  if (!snapshot_->put_next(bytes, chunk)) end_snapshot();
  return is_taking_snapshot();
}

void Sessions::copy_for_snapshot(Session& session) {
  if (snapshot_ && session.snapshot_position != 0) snapshot_->copy(session);
}

bool Sessions::restore(Session session) {
  if (session.id == 0 || session.id > last_id_ || session.lowest_awaited == 0) return false;
  if (!by_use_.empty() && session.used_ms < by_use_.back().used_ms) return false;
  session.reply_bytes = 0;
  session.replies_digest = 0;
  std::uint64_t lowest = session.lowest_awaited;
  for (const RecordedReply& reply : session.replies) {
    if (reply.request < lowest || reply.request == UINT64_MAX) return false;
    lowest = reply.request + 1;
    session.reply_bytes += reply.bytes();
    session.replies_digest += digest_of(reply);
  }
  by_use_.push_back(std::move(session));
  const Session& added = by_use_.back();
  if (!by_id_.emplace(added.id, std::prev(by_use_.end())).second) return by_use_.pop_back(), false;
  reply_bytes_ += added.reply_bytes;
  return true;
}

}  // namespace holdfast::kv
