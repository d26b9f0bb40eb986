#include "node/moves/chunk_stream.hpp"

#include "base/patience.hpp"
#include "frontend/core/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kChunkPatience = std::chrono::seconds(2);
constexpr Duration kChunkRetryPause = std::chrono::milliseconds(20);
constexpr Duration kChunkSilenceMax = std::chrono::seconds(10);

}  // namespace

ChunkStream::ChunkStream(Context& node, const ShardLinks& links, ShardCalls& calls, ShardId to,
                         Index step, Staged staged)
    : node_(node), links_(links), calls_(calls), to_(to), step_(step), staged_(std::move(staged)) {}

void ChunkStream::end_turn(Instant now) {
  if (unconfirmed_.empty() || now < paused_until_) return;
  if (now - progress_at_ > stretched(kChunkSilenceMax))
    failure_ = last_error_.empty() ? "it does not answer" : last_error_;
  const NodeId peer = links_.contact_of(to_);
  if (!peer) paused_until_ = now + kChunkRetryPause;
  for (; peer && next_ < first_ + unconfirmed_.size(); ++next_) send(peer, next_, now);
}

Instant ChunkStream::next_deadline() const {
  const bool waits = next_ < first_ + unconfirmed_.size() && paused_until_ > node_.now();
  return waits ? paused_until_ : Instant::max();
}

void ChunkStream::send(NodeId peer, std::uint64_t number, Instant now) {
  const auto answered = [this, number, now, sent_in = *attempt_,
                         alive = std::weak_ptr(attempt_)](const ShardCalls::Result& result) {
    if (alive.expired() || number < first_) return;
    node_.has_work = true;
    const auto* error = std::get_if<kv::Reply::Error>(&result.reply.value);
    if (error == nullptr) return confirm(number, result.reply, now);
    if (!resp::classify_error(error->text).is_passing())
      failure_ = error->text.substr(error->text.starts_with("ERR ") ? 4 : 0);
    if (sent_in != *attempt_) return;
    ++*attempt_;
    last_error_ = error->text;
    next_ = first_;
    paused_until_ = node_.now() + kChunkRetryPause;
  };
  const std::vector<std::string>& words = unconfirmed_[number - first_];
  calls_.call(peer, frontend::views(words),
              stretched(kChunkPatience) + raft::travel_time(words.back().size()), answered);
}

void ChunkStream::confirm(std::uint64_t number, const kv::Reply& reply, Instant sent_at) {
  for (; first_ <= number; ++first_) {
    const std::vector<std::string>& words = unconfirmed_.front();
    if (words.front() == kv::StageMove::kName) staged_(words.back().size(), sent_at, reply);
    unconfirmed_.pop_front();
  }
  next_ = std::max(next_, first_);
  progress_at_ = node_.now();
  last_reply_ = bytes_in(reply);
}

}  // namespace holdfast::node
