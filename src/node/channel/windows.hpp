#pragma once

#include <deque>
#include <functional>
#include <map>

#include "node/channel/codec.hpp"
#include "wire/messages.hpp"

// The messages of one direction of a session are a stream of bytes, which travels in numbered
// fragments.

namespace holdfast::node {

// Fragments are small, so that a large message does not hold up the other messages of a peer link.
inline constexpr std::size_t kFragmentBytesMax = 128 << 10;
// No new fragment is sent while this many bytes are in flight.
inline constexpr std::size_t kWindowBytes = 4 << 20;

// Cuts outgoing messages into fragments, and keeps these until the peer has acknowledged them.
class SendWindow {
 public:
  template <class M>
  void add(const M& message) {
    constexpr std::size_t kUsualBytes = 240;
    if (uncut_.empty()) uncut_.reserve(kUsualBytes);
    append_message(message, uncut_);
    if (uncut_.size() >= kFragmentBytesMax) cut();
  }

  bool can_send() const;
  // Puts a lost or a new fragment into the frame. REQUIRES: can_send(), and frame.serial is set.
  void fill(wire::ChannelFrame& frame);
  // Processes the acknowledgements in `frame`, and detects lost fragments. Returns true if new
  // fragments were acknowledged.
  bool confirm(const wire::ChannelFrame& frame);
  bool has_losses() const { return !lost_.empty(); }
  std::size_t unconfirmed_bytes() const { return cut_bytes_ + uncut_.size(); }

 private:
  struct Fragment {
    Payload bytes;
    std::uint64_t serial = 0;  // the serial number of the last frame that carried this fragment
  };

  void cut();

  std::string uncut_;
  std::deque<Fragment> fragments_;  // the first has the number confirmed_ + 1
  std::size_t cut_bytes_ = 0;
  std::uint64_t confirmed_ = 0;
  std::size_t sent_ = 0;  // this many at the front of fragments_ are in flight
  std::size_t sent_bytes_ = 0;
  std::vector<std::size_t> lost_;  // indexes into fragments_, the oldest last
};

// Puts the fragments into their order, and finds the messages in them.
class ReceiveWindow {
 public:
  using Deliver = std::function<void(MessageType, std::string_view fields)>;

  void add(std::uint64_t number, const Payload& fragment, const Deliver& deliver);
  // Writes into the frame which fragments have arrived.
  void fill(wire::ChannelFrame& frame) const;

 private:
  void split(std::string_view bytes, const Deliver& deliver);
  void continue_partial(std::string_view& bytes, const Deliver& deliver);

  std::uint64_t received_ = 0;
  std::map<std::uint64_t, Payload> early_;  // fragments that arrived out of order, by number
  std::size_t early_bytes_ = 0;
  std::string partial_;  // the beginning of a message that spans fragments
};

}  // namespace holdfast::node
