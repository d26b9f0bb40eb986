#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "frontend/compat/tunnels.hpp"
#include "replica/output.hpp"

namespace holdfast::node {

// One end of the channel that carries all tunnels from one process to another. Peer messages may be
// lost, repeated or late. A trunk delivers its records once and in order, until an end gives it up.
class Trunk {
 public:
  // The two processes (see ShardReport::process), and a number that rises at the opener.
  struct Name {
    std::uint64_t opener = 0;
    std::uint64_t host = 0;
    std::uint64_t number = 0;

    bool operator==(const Name&) const = default;
  };
  struct Frame {
    Name name;
    bool is_for_host = false;
    bool is_farewell = false;    // the sender has given the trunk up
    std::uint64_t received = 0;  // the sender has all frames up to this number
    std::uint64_t number = 0;    // from one on; zero if there are no records
    std::string_view records = {};

    replica::Outgoing message_to(NodeId peer) const;
    static std::optional<Frame> decode(std::string_view bytes);
  };
  // These are the functions of frontend::Tunnels and of ClientStream.
  enum class Signal : std::uint8_t {
    kOpen,
    kBytes,
    kConfirm,
    kEndWait,
    kEndOfInput,
    kEnded,
    kClose
  };
  using Visit = std::function<void(frontend::TunnelId, Signal, std::string_view bytes)>;

  Trunk(NodeId peer, Name name, bool is_host, Instant now)
      : peer_(peer), name_(name), is_host_(is_host), heard_at_(now) {}

  void put(frontend::TunnelId tunnel, Signal signal, std::string_view bytes = {});
  // Frees the bytes of this tunnel that have not been sent yet.
  void drop_unsent(frontend::TunnelId tunnel);
  // `visit` may call put().
  void receive(Instant now, const Frame& frame, const Visit& visit);
  // Appends what must be sent now. REQUIRES: is called at least at each kInterval.
  void take_messages(Instant now, std::vector<replica::Outgoing>& messages);
  replica::Outgoing farewell() const { return Frame{name_, !is_host_, true}.message_to(peer_); }

  const Name& name() const { return name_; }
  Duration silence(Instant now) const { return now - heard_at_; }

  static constexpr Duration kInterval = std::chrono::milliseconds(200);

 private:
  void note_received(Instant now, std::uint64_t received);

  NodeId peer_;
  Name name_;
  bool is_host_;
  Instant heard_at_;
  Instant told_at_;

  std::deque<std::string> frames_;  // the records of those that the peer has not confirmed
  std::uint64_t confirmed_ = 0;
  std::size_t sent_ = 0;  // of frames_
  std::size_t sent_bytes_ = 0;
  Instant progress_at_;
  Duration patience_ = {};

  std::uint64_t received_ = 0;
  std::size_t untold_bytes_ = 0;
  std::map<std::uint64_t, std::string> ahead_;  // frames that have overtaken one
};

}  // namespace holdfast::node
