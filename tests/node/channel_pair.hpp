#pragma once

#include <array>
#include <memory>

#include "base/check.hpp"
#include "node/channel/questions.hpp"
#include "node/empty_node.hpp"

namespace holdfast::node {

struct TextMessage {
  static constexpr auto kType = MessageType{200};
  std::string_view text;

  static auto fields(auto& m) { return std::tie(m.text); }
};

// A node with a channel to one peer in another shard. It records received messages and channel
// resets.
struct ChannelProcess {
  static constexpr NodeId kPeer = far_node(ShardId(2), NodeId(1));

  explicit ChannelProcess(std::uint64_t seed) : channels(node.context, seed) {
    node.environment.connected = kPeer;
    wire::Hello hello;
    hello.from = kPeer;
    channels.introduced(hello);
    channels.on<TextMessage>([this](NodeId, const TextMessage& message) {
      if (on_text) on_text(message.text);
      events.emplace_back(message.text);
    });
    channels.on_reset([this](NodeId) { events.emplace_back("reset"); });
  }

  void send(std::string_view text) { channels.send(kPeer, TextMessage{text}); }
  void receive(const std::vector<replica::Outgoing>& frames) {
    for (const replica::Outgoing& frame : frames) channels.receive(kPeer, frame.message);
  }
  // Advances the clock by `after`, ends an event-loop turn, and returns the frames that were sent.
  std::vector<replica::Outgoing> turn(Duration after = std::chrono::milliseconds(1)) {
    node.environment.time += after;
    questions.end_turn(node.environment.time);
    node.environment.send(std::exchange(node.context.outbox, {}));
    channels.flush(node.environment.time);
    return std::exchange(node.environment.sent, {});
  }

  EmptyNode node;
  Channels channels;
  Questions questions{node.context, channels};
  std::function<void(std::string_view)> on_text;
  std::vector<std::string> events;
};

// Lets two processes talk over a reliable link. Returns the number of frames.
inline std::size_t exchange_frames(ChannelProcess& a, ChannelProcess& b, int turns = 10,
                                   Duration each = std::chrono::milliseconds(1)) {
  std::size_t count = 0;
  for (int turn = 0; turn < 2 * turns; ++turn) {
    const auto frames = (turn % 2 == 0 ? a : b).turn(each);
    (turn % 2 == 0 ? b : a).receive(frames);
    count += frames.size();
  }
  return count;
}

// Connects two processes by a link on which step() loses, duplicates and reorders frames. Each
// message carries its sender's session number and a sequence number, so a CHECK can catch a wrong
// delivery.
class UnreliableChannel {
 public:
  UnreliableChannel() {
    for (Side& side : sides_) start(side);
  }

  void step(std::uint8_t action, std::uint8_t amount) {
    Side& side = sides_[action % 2];
    const int kind = action / 2 % 16;
    if (kind < 3) return send(side, amount == 255 ? 2 * kFragmentBytesMax : amount);
    if (kind < 7) {
      for (auto& frame : side.process->turn(std::chrono::milliseconds(amount)))
        sides_[1 - action % 2].arriving.push_back(std::move(frame));
    } else if (kind == 7) {
      if (amount < 16) side.process->channels.reset(ChannelProcess::kPeer);
      if (amount > 250) start(side);
    } else if (!side.arriving.empty()) {
      const auto frame = side.arriving.begin() + amount % std::ssize(side.arriving);
      if (kind != 8) side.process->receive({*frame});
      if (kind != 9) side.arriving.erase(frame);
    }
  }

  // Makes the link reliable. All messages since their sender's last reset must now arrive, and so
  // must a new message.
  void heal() {
    for (int round = 0; round < 2; ++round) {
      exchange_frames(*sides_[0].process, *sides_[1].process, 40, std::chrono::milliseconds(50));
      for (Side& side : sides_) {
        CHECK(delivered_[side.session] == side.sent && (round == 0 || side.sent > 0));
        CHECK(side.process->channels.unconfirmed_bytes(ChannelProcess::kPeer) == 0);
        send(side, 0);
      }
    }
  }

 private:
  struct Side {
    std::unique_ptr<ChannelProcess> process;
    std::vector<replica::Outgoing> arriving;
    std::uint64_t session = 0;
    std::uint64_t sent = 0;
    std::uint64_t peer_session = 0;  // the session number in the last received message
    bool was_reset = false;          // the channel was reset since the last received message
  };

  void start(Side& side) {
    const auto begin_session = [this, &side](NodeId) {
      side.session = ++sessions_;
      side.sent = 0;
      side.was_reset = true;
    };
    begin_session({});
    side.process = std::make_unique<ChannelProcess>(sessions_);
    side.process->channels.on_reset(begin_session);
    side.process->on_text = [this, &side](std::string_view text) {
      Reader in(text);
      const std::uint64_t session = in.u64();
      const std::uint64_t place = in.u64();
      const std::uint64_t expected = delivered_[session]++;
      CHECK(side.was_reset ? session > side.peer_session : session == side.peer_session);
      CHECK(place == expected);
      side.peer_session = session;
      side.was_reset = false;
    };
  }

  static void send(Side& side, std::size_t padding) {
    std::string text;
    Writer(text).put(side.session);
    Writer(text).put(side.sent++);
    side.process->send(text.append(padding, 'x'));
  }

  std::array<Side, 2> sides_;
  std::uint64_t sessions_ = 0;
  // The number of delivered messages, by the sender's session number.
  std::map<std::uint64_t, std::uint64_t> delivered_;
};

}  // namespace holdfast::node
