#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "base/ids.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The conditions under which a shard executes a request that a node has routed to it. In the log,
// the conditions precede the request's words; see LoggedWords and docs/internals/forwarding.md.
struct Routing {
  // Identifies a write that a node of another shard has forwarded. The write is executed only if
  // `epoch` is still that node's current epoch. So a node can cancel its writes in flight by
  // opening a new epoch.
  struct Source {
    NodeId node;  // the forwarding node, as an id made by far_node()
    std::uint64_t epoch = 0;
    std::uint64_t seq = 0;  // rises with each write of that node, across its epochs
  };
  std::optional<Source> source = {};
  // The request is refused if Forwarders::refusals() at the shard exceeds `refusals_max`. The shard
  // may then have refused an earlier request of the same client, and the retry of that earlier
  // request must run first.
  std::optional<std::uint64_t> refusals_max = {};
  // Identifies a FLUSHDB or FLUSHALL that a node sends to all shards. The id is the same for all
  // shards and retries. It is zero for other requests.
  std::uint64_t flush_id = 0;
  // The whole request is refused if the script of an EVALSHA in it is missing.
  bool checks_scripts = false;
  // Script sources that the shard caches before it executes the request. They are ignored if the
  // shard has executed more SCRIPT FLUSH commands than `script_flushes`.
  std::vector<std::string_view> scripts = {};
  std::uint64_t script_flushes = 0;

  std::string encoded() const;  // is empty if all fields have their defaults
  static std::optional<Routing> decode(std::string_view bytes);  // the result points into `bytes`
};

// `|open-forwarding node` closes that node's epoch and opens the next one. The reply is an array
// of the two numbers in Forwarders::Epoch.
inline constexpr std::string_view kOpenForwarding = "|open-forwarding";

// The replicated state with which a shard rejects stale writes forwarded by nodes of other shards.
// OpenEpoch serves the same purpose for writes from the shard's own nodes.
class Forwarders {
 public:
  struct Epoch {
    std::uint64_t number = 0;
    std::uint64_t last_seq = 0;  // no write with a higher Source::seq has taken effect
  };

  Epoch open(NodeId node);
  std::uint64_t epoch_of(NodeId node) const;  // zero if the node never opened an epoch
  // Invalidates all forwarded writes that are in flight. Must be called when the shard gains slots.
  // Otherwise a write could be delayed while its slot moves away and back, and then overwrite newer
  // writes that the other shard has acknowledged.
  void close_all();
  // Refuses a request if it was forwarded in an epoch other than its node's current epoch, or if
  // refusals() exceeds `routing.refusals_max`. Otherwise returns an empty Refusal.
  Refusal check(const Routing& routing) const;
  void note_executed(const Routing::Source& source);

  // The number of requests in the log that have got a Refusal.
  std::uint64_t refusals() const { return refusals_; }
  void note_refusal() { ++refusals_; }

  bool empty() const { return epochs_.empty() && refusals_ == 0; }
  void encode(Writer& out) const;
  static Forwarders decode(Reader& in);  // malformed bytes put `in` into its error state

 private:
  std::map<NodeId, Epoch> epochs_;
  std::uint64_t refusals_ = 0;
};

}  // namespace holdfast::kv
