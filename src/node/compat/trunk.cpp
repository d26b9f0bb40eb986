#include "node/compat/trunk.hpp"

#include <algorithm>

#include "base/planted.hpp"

namespace holdfast::node {

namespace {

// Frames are small, so that a large value does not hold up the node's other messages.
constexpr std::size_t kTrunkFrameBytes = 256 << 10;
constexpr std::size_t kTrunkWindowBytes = 8 << 20;
constexpr Duration kTrunkPatienceMin = 2 * Trunk::kInterval;

void visit_records(std::string_view records, const Trunk::Visit& visit) {
  for (Reader in(records); !in.at_end();) {
    const frontend::TunnelId tunnel = in.u64();
    const auto signal = static_cast<Trunk::Signal>(in.u8());
    const std::string_view bytes = in.bytes();
    if (in.ok()) visit(tunnel, signal, bytes);
  }
}

}  // namespace

replica::Outgoing Trunk::Frame::message_to(NodeId peer) const {
  std::string bytes;
  Writer out(bytes);
  out.reserve(sizeof(Frame) + records.size());
  for (const std::uint64_t field : {name.opener, name.host, name.number}) out.put(field);
  out.put(std::uint8_t{is_for_host});
  out.put(std::uint8_t{is_farewell});
  out.put(received);
  out.put(number);
  out.put_bytes(records);
  return {peer, wire::Report{.relayed = Payload(std::move(bytes))}};
}

std::optional<Trunk::Frame> Trunk::Frame::decode(std::string_view bytes) {
  Reader in(bytes);
  const Frame frame{
      {in.u64(), in.u64(), in.u64()}, in.u8() != 0, in.u8() != 0, in.u64(), in.u64(), in.bytes()};
  return in.ok() ? std::optional(frame) : std::nullopt;
}

void Trunk::put(frontend::TunnelId tunnel, Signal signal, std::string_view bytes) {
  do {
    if (frames_.size() == sent_ || frames_.back().size() >= kTrunkFrameBytes)
      frames_.emplace_back();
    const std::string_view piece = bytes.substr(0, kTrunkFrameBytes);
    bytes.remove_prefix(piece.size());
    Writer out(frames_.back());
    out.put(tunnel);
    out.put(static_cast<std::uint8_t>(signal));
    out.put_bytes(piece);
  } while (!bytes.empty());
}

void Trunk::drop_unsent(frontend::TunnelId tunnel) {
  std::vector<std::string> unsent;  // the newest first
  for (; frames_.size() > sent_; frames_.pop_back()) unsent.push_back(std::move(frames_.back()));
  for (; !unsent.empty(); unsent.pop_back()) {
    visit_records(unsent.back(), [&](frontend::TunnelId id, Signal signal, std::string_view bytes) {
      if (id != tunnel || signal != Signal::kBytes) put(id, signal, bytes);
    });
  }
}

void Trunk::receive(Instant now, const Frame& frame, const Visit& visit) {
  heard_at_ = now;
  note_received(now, frame.received);
  if (planted(Bug::kTrunkRepeatsFrame) && frame.number == received_)
    visit_records(frame.records, visit);
  if (frame.number > received_ + 1) ahead_.emplace(frame.number, frame.records);
  if (frame.number != received_ + 1) return;
  const auto take = [&](std::string_view records) {
    ++received_;
    untold_bytes_ += records.size();
    visit_records(records, visit);
  };
  take(frame.records);
  while (const auto next = ahead_.extract(received_ + 1)) take(next.mapped());
}

void Trunk::note_received(Instant now, std::uint64_t received) {
  for (; confirmed_ < received && sent_ > 0; ++confirmed_, --sent_) {
    sent_bytes_ -= frames_.front().size();
    frames_.pop_front();
    progress_at_ = now;
    patience_ = {};
  }
}

void Trunk::take_messages(Instant now, std::vector<replica::Outgoing>& messages) {
  const auto send = [&](std::uint64_t number, std::string_view records) {
    messages.push_back(
        Frame{name_, !is_host_, false, received_, number, records}.message_to(peer_));
    told_at_ = now;
    untold_bytes_ = 0;
  };
  if (sent_ == 0) progress_at_ = now;
  patience_ = std::max(patience_, kTrunkPatienceMin);
  if (now - progress_at_ >= patience_) {
    for (std::size_t at = 0; at < sent_; ++at) send(confirmed_ + at + 1, frames_[at]);
    progress_at_ = now;
    patience_ *= 2;
  }
  for (; sent_ < frames_.size() && sent_bytes_ < kTrunkWindowBytes; ++sent_) {
    send(confirmed_ + sent_ + 1, frames_[sent_]);
    sent_bytes_ += frames_[sent_].size();
  }
  if (now - told_at_ >= kInterval / 2 || untold_bytes_ >= kTrunkWindowBytes / 8) send(0, {});
}

}  // namespace holdfast::node
