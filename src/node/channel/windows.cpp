#include "node/channel/windows.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/reserve.hpp"

namespace holdfast::node {

namespace {

constexpr std::size_t kEarlyBits = 64;  // the width of the bitmap wire::ChannelFrame::early

// Returns the total length of the message at the start of `bytes`. If not even its header is
// complete, returns the length of a header.
std::size_t known_length(std::string_view bytes) {
  if (bytes.size() < MessageHead::kBytes) return MessageHead::kBytes;
  return MessageHead::of(bytes).message_bytes;
}

void deliver_whole(std::string_view message, const ReceiveWindow::Deliver& deliver) {
  CHECK(message.size() == known_length(message));
  deliver(MessageHead::of(message).type, message.substr(MessageHead::kBytes));
}

}  // namespace

void SendWindow::cut() {
  std::string bytes = std::exchange(uncut_, {});
  cut_bytes_ += bytes.size();
  if (bytes.size() <= kFragmentBytesMax) return fragments_.push_back({Payload(std::move(bytes))});
  for (std::size_t at = 0; at < bytes.size(); at += kFragmentBytesMax)
    fragments_.push_back({Payload(bytes.substr(at, kFragmentBytesMax))});
}

bool SendWindow::can_send() const {
  return has_losses() || sent_bytes_ < std::min(kWindowBytes, unconfirmed_bytes());
}

void SendWindow::fill(wire::ChannelFrame& frame) {
  CHECK(can_send());
  std::size_t place = sent_;
  if (has_losses()) {
    place = lost_.back();
    lost_.pop_back();
  } else {
    if (sent_ == fragments_.size()) cut();
    sent_bytes_ += fragments_[sent_++].bytes.size();
  }
  fragments_[place].serial = frame.serial;
  frame.fragment = confirmed_ + place + 1;
  frame.bytes = fragments_[place].bytes;
}

// A fragment counts as lost if the peer has seen a later frame but lacks the fragment. There is no
// retransmission timeout, so nothing is sent twice to a peer that is merely slow.
bool SendWindow::confirm(const wire::ChannelFrame& frame) {
  const std::uint64_t before = confirmed_;
  for (; confirmed_ < frame.received && sent_ > 0; ++confirmed_, --sent_) {
    sent_bytes_ -= fragments_.front().bytes.size();
    cut_bytes_ -= fragments_.front().bytes.size();
    fragments_.pop_front();
  }
  lost_.clear();
  for (std::size_t place = std::min(sent_, kEarlyBits); place-- > 0;) {
    const bool has_arrived = (frame.early >> place & 1) != 0;
    if (!has_arrived && fragments_[place].serial <= frame.seen) lost_.push_back(place);
  }
  return confirmed_ > before;
}

void ReceiveWindow::add(std::uint64_t number, const Payload& fragment, const Deliver& deliver) {
  if (number <= received_ || fragment.size() == 0) return;
  if (number > received_ + 1) {
    if (early_bytes_ < kWindowBytes && early_.emplace(number, fragment).second)
      early_bytes_ += fragment.size();
    return;
  }
  ++received_;
  split(fragment.view(), deliver);
  while (const auto next = early_.extract(received_ + 1)) {
    ++received_;
    early_bytes_ -= next.mapped().size();
    split(next.mapped().view(), deliver);
  }
}

void ReceiveWindow::fill(wire::ChannelFrame& frame) const {
  frame.received = received_;
  for (auto at = early_.begin(); at != early_.end() && at->first - received_ <= kEarlyBits; ++at)
    frame.early |= std::uint64_t{1} << (at->first - received_ - 1);
}

void ReceiveWindow::split(std::string_view bytes, const Deliver& deliver) {
  while (!bytes.empty()) {
    if (const std::size_t length = known_length(bytes);
        partial_.empty() && length <= bytes.size()) {
      deliver_whole(bytes.substr(0, length), deliver);
      bytes.remove_prefix(length);
    } else {
      continue_partial(bytes, deliver);
    }
  }
}

// Appends to an incomplete message. The buffer grows in proportion to the bytes received, so that a
// bogus length in the header can't cause a huge allocation.
void ReceiveWindow::continue_partial(std::string_view& bytes, const Deliver& deliver) {
  constexpr std::size_t kGrowth = 16;
  const std::size_t length = known_length(partial_);
  const std::string_view piece = bytes.substr(0, length - partial_.size());
  bytes.remove_prefix(piece.size());
  if (const std::size_t size = partial_.size() + piece.size(); size > partial_.capacity()) {
    std::string larger;
    holdfast::reserve(larger, std::min(length, kGrowth * size));
    larger += partial_;
    partial_.swap(larger);
  }
  partial_ += piece;
  if (partial_.size() == known_length(partial_))
    deliver_whole(std::exchange(partial_, {}), deliver);
}

}  // namespace holdfast::node
