#pragma once

#include <tuple>
#include <variant>

#include "frontend/core/router.hpp"
#include "node/channel/message_type.hpp"

// A node forwards all requests for another shard to one node there, its host. The host sends back
// one stream of results, in the order of its log. See docs/internals/forwarding.md.
namespace holdfast::node::forwarded {

// The position of a message in a shard's log. It is the same at all replicas.
struct Position {
  Index entry;
  std::uint64_t message = 0;

  static Position after(Index index) { return {index, UINT64_MAX}; }
  auto operator<=>(const Position&) const = default;
  static auto fields(auto& m) { return std::tie(m.entry, m.message); }
};

// The node sends the following messages to its host.

struct SubscriptionChange {
  static constexpr MessageType kType = MessageType::kSubscriptionChange;
  std::uint64_t client = 0;
  frontend::Subscriptions::Kind kind = {};
  bool adds = false;
  std::vector<std::string_view> names = {};  // none: the client ends all its subscriptions
  static auto fields(auto& m) { return std::tie(m.client, m.kind, m.adds, m.names); }
};

struct Prefixes {  // of all clients with CLIENT TRACKING BCAST
  static constexpr MessageType kType = MessageType::kPrefixes;
  std::vector<std::string> all = {};
  static auto fields(auto& m) { return std::tie(m.all); }
};

// Begins a stream. The host forgets the sender's earlier one.
struct Attach {
  static constexpr MessageType kType = MessageType::kAttach;
  std::uint64_t stream = 0;
  Position received = {};  // the node has all messages up to here; zero if it has had no stream
  std::vector<SubscriptionChange> subscriptions = {};
  Prefixes prefixes = {};
  static auto fields(auto& m) {
    return std::tie(m.stream, m.received, m.subscriptions, m.prefixes);
  }
};

struct Detach {
  static constexpr MessageType kType = MessageType::kDetach;
  std::uint64_t stream = 0;
  static auto fields(auto& m) { return std::tie(m.stream); }
};

struct Request {
  static constexpr MessageType kType = MessageType::kForwardedRequest;
  std::uint64_t id = 0;      // for the Answer
  std::uint64_t client = 0;  // zero: the node itself
  std::uint64_t number = 0;  // among the client's requests, for Woken
  frontend::FarRequest how = {};
  std::string_view routing = {};  // see kv::Call
  static auto fields(auto& m) { return std::tie(m.id, m.client, m.number, m.how, m.routing); }
};

struct EndWait {
  static constexpr MessageType kType = MessageType::kCancelRequest;
  std::uint64_t client = 0;
  static auto fields(auto& m) { return std::tie(m.client); }
};

// Asks for a Progress that follows all writes that are acknowledged by now.
struct Barrier {
  static constexpr MessageType kType = MessageType::kSync;
  std::uint64_t number = 0;
  static auto fields(auto& m) { return std::tie(m.number); }
};

struct ResultsTaken {  // by the clients, so the host may send as much again
  static constexpr MessageType kType = MessageType::kResultsTaken;
  std::uint64_t bytes = 0;
  static auto fields(auto& m) { return std::tie(m.bytes); }
};

// The host sends these results.

struct Answer {
  std::uint64_t id = 0;
  kv::Reply reply = {};
  std::string encoded = {};  // see replica::Completion for this field and the next two
  std::vector<std::string> keys_read = {};
  Duration execution = {};
  std::optional<frontend::FarWait> wait = {};
  replica::RequestKey key = {};  // is not sent, but found by the id
  static auto fields(auto& m) {
    return std::tie(m.id, m.reply, m.encoded, m.keys_read, m.execution, m.wait);
  }
};

struct Woken {
  std::uint64_t client = 0;
  std::uint64_t number = 0;
  frontend::WakeUp wake_up = {};
  static auto fields(auto& m) { return std::tie(m.client, m.number, m.wake_up); }
};

// See replica::Notice for these two.
struct Published {
  Position at = {};
  std::string channel = {};
  Payload text = {};
  bool is_sharded = false;
  std::uint64_t client = 0;
  std::uint64_t position = 0;
  static auto fields(auto& m) {
    return std::tie(m.at, m.channel, m.text, m.is_sharded, m.client, m.position);
  }
};
struct Changed {
  std::optional<std::string> key = {};
  std::uint64_t client = 0;
  static auto fields(auto& m) { return std::tie(m.key, m.client); }
};

// The shard has a new map. It is told before the first result that may depend on it, and again
// after the last one that may be older.
struct NewSlots {
  kv::SlotMap slots = {};
  bool is_passed = false;
  static auto fields(auto& m) { return std::tie(m.slots, m.is_passed); }
};

struct Progress {
  Position at = {};
  std::uint64_t barrier = 0;  // the last one that has passed
  static auto fields(auto& m) { return std::tie(m.at, m.barrier); }
};

// The node itself puts kStreamEnded behind the last result of a stream.
enum class Gap : std::uint8_t { kMessagesMissed, kStreamEnded };

using Result = std::variant<Answer, Woken, Published, Changed, NewSlots, Progress, Gap>;

// Both ends count results by this estimate of their memory.
std::size_t bytes_of(const Result& result);
// A host begins no further result while so many bytes are not taken.
inline constexpr std::size_t kWindowBytes = 1 << 20;

struct Results {
  static constexpr MessageType kType = MessageType::kResults;
  std::uint64_t stream = 0;
  std::uint64_t refusals = 0;  // see kv::Forwarders
  std::uint64_t epoch = 0;     // the receiver's; it may have been closed
  std::vector<Result> all = {};
  static auto fields(auto& m) { return std::tie(m.stream, m.refusals, m.epoch, m.all); }
};

struct Dropped {  // the host has ended the stream
  static constexpr MessageType kType = MessageType::kDropped;
  std::uint64_t stream = 0;
  static auto fields(auto& m) { return std::tie(m.stream); }
};

}  // namespace holdfast::node::forwarded
