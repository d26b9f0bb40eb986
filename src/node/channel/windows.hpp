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
// No further fragment is sent while this many bytes are under way.
inline constexpr std::size_t kWindowBytes = 4 << 20;

// Keeps the fragments until the peer has confirmed them.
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
  // Puts a lost or a new fragment into the frame. REQUIRES: can_send(); the frame has its serial.
  void fill(wire::ChannelFrame& frame);
  // Takes note of the fragments that the sender of this frame has and lacks. Returns true if it
  // has confirmed further ones.
  bool confirm(const wire::ChannelFrame& frame);
  bool has_losses() const { return !lost_.empty(); }
  std::size_t unconfirmed_bytes() const { return cut_bytes_ + uncut_.size(); }

 private:
  struct Fragment {
    Payload bytes;
    std::uint64_t serial = 0;  // of the last frame that has carried it
  };

  void cut();

  std::string uncut_;
  std::deque<Fragment> fragments_;  // from number confirmed_ + 1 on
  std::size_t cut_bytes_ = 0;
  std::uint64_t confirmed_ = 0;
  std::size_t sent_ = 0;  // the first so many of fragments_ are under way
  std::size_t sent_bytes_ = 0;
  std::vector<std::size_t> lost_;  // places in fragments_, the oldest last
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
  std::map<std::uint64_t, Payload> early_;  // fragments that have overtaken one
  std::size_t early_bytes_ = 0;
  std::string partial_;  // the beginning of a message that spans fragments
};

}  // namespace holdfast::node
