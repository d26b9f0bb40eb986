#pragma once

#include <tuple>
#include <variant>

#include "frontend/core/router.hpp"
#include "node/channel/message_type.hpp"

// A node forwards all requests for another shard to one node there, its host. The host sends back
// one stream of results, in the order of its log. See docs/internals/forwarding.md.
namespace holdfast::node::forwarded {

// The position of a pub/sub message in a shard's log. It is the same at all replicas.
struct Position {
  Index entry;
  std::uint64_t message = 0;

  static Position after(Index index) { return {index, UINT64_MAX}; }
  auto operator<=>(const Position&) const = default;
  static auto fields(auto& m) { return std::tie(m.entry, m.message); }
};

// A message that only names a stream of results.
template <MessageType Type>
struct AboutStream {
  static constexpr MessageType kType = Type;
  std::uint64_t stream = 0;
  static auto fields(auto& m) { return std::tie(m.stream); }
};

// The following messages go from the client's node to the host, which executes its requests.

struct SubscriptionChange {
  static constexpr MessageType kType = MessageType::kSubscriptionChange;
  std::uint64_t client = 0;
  frontend::Subscriptions::Kind kind = {};
  bool adds = false;
  std::vector<std::string_view> names = {};  // if empty, all of the client's subscriptions end
  static auto fields(auto& m) { return std::tie(m.client, m.kind, m.adds, m.names); }
};

// The key prefixes that the node's clients track with CLIENT TRACKING BCAST.
struct Prefixes {
  static constexpr MessageType kType = MessageType::kPrefixes;
  std::vector<std::string> all = {};
  static auto fields(auto& m) { return std::tie(m.all); }
};

// Begins a stream of results, which replaces any earlier stream to the sender.
struct Attach {
  static constexpr MessageType kType = MessageType::kAttach;
  std::uint64_t stream = 0;
  // The sender has all pub/sub messages up to this position. It is zero for the first stream.
  Position received = {};
  std::vector<SubscriptionChange> subscriptions = {};
  Prefixes prefixes = {};
  static auto fields(auto& m) {
    return std::tie(m.stream, m.received, m.subscriptions, m.prefixes);
  }
};

using Detach = AboutStream<MessageType::kDetach>;

struct Request {
  static constexpr MessageType kType = MessageType::kForwardedRequest;
  std::uint64_t id = 0;      // is echoed in the Answer
  std::uint64_t client = 0;  // zero for a request that the sending node makes for itself
  std::uint64_t number = 0;  // the client's own request number; is echoed in Woken
  frontend::FarRequest how = {};
  std::string_view routing = {};  // an encoded kv::Routing: the conditions for execution
  static auto fields(auto& m) { return std::tie(m.id, m.client, m.number, m.how, m.routing); }
};

struct EndWait {
  static constexpr MessageType kType = MessageType::kCancelRequest;
  // This bit of `client` says that the client is gone, so that its searches need not begin either.
  // A host that does not know the bit ignores it; see Downstream::number_of().
  static constexpr std::uint64_t kIsGone = std::uint64_t{1} << 63;
  std::uint64_t client = 0;
  static auto fields(auto& m) { return std::tie(m.client); }
};

// Asks the host for a Progress message. The host first sends the results of all writes that its
// shard has acknowledged so far.
struct Barrier {
  static constexpr MessageType kType = MessageType::kSync;
  std::uint64_t number = 0;
  static auto fields(auto& m) { return std::tie(m.number); }
};

// Flow control: tells the host that the clients have consumed `bytes` of results. The host may then
// send that many more bytes.
struct ResultsTaken {
  static constexpr MessageType kType = MessageType::kResultsTaken;
  std::uint64_t bytes = 0;
  static auto fields(auto& m) { return std::tie(m.bytes); }
};

// The following results go from the host back to the client's node.

struct Answer {
  std::uint64_t id = 0;
  kv::Reply reply = {};
  std::string encoded = {};  // a long read's encoded reply, which replaces `reply`
  std::vector<std::string> keys_read = {};
  Duration execution = {};
  std::optional<frontend::FarWait> wait = {};
  replica::RequestKey key = {};  // not sent; the receiver looks it up by `id`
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

// `Published` carries a pub/sub message. `Changed` carries an invalidation for CLIENT TRACKING.
// They mirror the structs of the same names in replica::Notice, which explain the fields.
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

// Announces the shard's new slot map. The map may change in the middle of a batch of results, so
// the host announces it twice:
// 1. Before the batch. Results from here on may come from the new map.
// 2. After the batch, with `is_passed` set. No further result comes from an older map.
struct NewSlots {
  kv::SlotMap slots = {};
  bool is_passed = false;
  static auto fields(auto& m) { return std::tie(m.slots, m.is_passed); }
};

struct Progress {
  Position at = {};
  std::uint64_t barrier = 0;  // the number of the last Barrier that the host has completed
  static auto fields(auto& m) { return std::tie(m.at, m.barrier); }
};

// Marks a break in the results. The receiver itself appends kStreamEnded when a stream ends.
enum class Gap : std::uint8_t { kMessagesMissed, kStreamEnded };

using Result = std::variant<Answer, Woken, Published, Changed, NewSlots, Progress, Gap>;

// Estimates a result's memory. Both ends use this size for flow control.
std::size_t bytes_of(const Result& result);
// No further result is sent while this many bytes are not yet acknowledged by ResultsTaken.
inline constexpr std::size_t kWindowBytes = 1 << 20;

struct Results {
  static constexpr MessageType kType = MessageType::kResults;
  std::uint64_t stream = 0;
  std::uint64_t refusals = 0;  // the shard's total of requests refused in its log
  std::uint64_t epoch = 0;     // the shard refuses the receiver's writes from any other epoch
  std::vector<Result> all = {};
  static auto fields(auto& m) { return std::tie(m.stream, m.refusals, m.epoch, m.all); }
};

// The host has had an outage, or has not heard the receiver for a while. It refuses the receiver's
// writes until that node opens a new epoch.
using Interrupted = AboutStream<MessageType::kInterrupted>;

using Dropped = AboutStream<MessageType::kDropped>;  // the host has ended the stream

}  // namespace holdfast::node::forwarded
