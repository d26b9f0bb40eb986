#include "node/forwarding/downstream.hpp"

namespace holdfast::node {

void Downstream::add(forwarded::Result result) {
  const std::size_t bytes = forwarded::bytes_of(result);
  unsent_.emplace_back(std::move(result), bytes);
  unsent_bytes_ += bytes;
}

// Queues a pub/sub message unless the peer already has it. The peer may have got the message from
// its previous host, if that host had applied more of the log than this node.
void Downstream::add_if_new(forwarded::Published message) {
  if (message.at <= told_.at) return;
  told_.at = message.at;
  add(std::move(message));
}

void Downstream::note_progress(forwarded::Position at, bool is_due) {
  if (barrier_ == told_.barrier && !(is_due && at > told_.at)) return;
  told_ = {std::max(told_.at, at), barrier_};
  add(told_);
}

void Downstream::flush(Instant now, Channels& channels, const kv::Forwarders& forwarders) {
  forwarded::Results results{stream_, forwarders.refusals(), forwarders.epoch_of(peer_)};
  if (unsent_.empty() || untaken_bytes_ < forwarded::kWindowBytes) moved_at_ = now;
  for (; !unsent_.empty() && untaken_bytes_ < forwarded::kWindowBytes; unsent_.pop_front()) {
    constexpr std::size_t kReservedMax = 1024;
    if (results.all.empty()) results.all.reserve(std::min(unsent_.size(), kReservedMax));
    auto& [result, bytes] = unsent_.front();
    results.all.push_back(std::move(result));
    unsent_bytes_ -= bytes;
    untaken_bytes_ += bytes;
  }
  if (!results.all.empty()) channels.send(peer_, results);
}

void send_to(Downstreams& streams, std::uint64_t client, forwarded::Result result) {
  const auto stream = streams.find(Downstream::id_of(client));
  if (stream != streams.end()) stream->second.add(std::move(result));
}

}  // namespace holdfast::node
