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

// The conditions under which a shard executes a request that a node has routed to it. The log has
// them in a marker before the request; see LoggedWords and docs/internals/forwarding.md.
struct Routing {
  // A write from a node of another shard is executed only while its epoch is open.
  struct Source {
    NodeId node;  // the forwarding node, as an id made by far_node()
    std::uint64_t epoch = 0;
    std::uint64_t seq = 0;  // rises with each write of that node, across its epochs
  };
  std::optional<Source> source = {};
  // The request is refused if Forwarders::refusals() is higher. So it can't overtake an earlier
  // request of its client that the shard has refused.
  std::optional<std::uint64_t> refusals_max = {};
  // Identifies a store-wide flush. The id is the same for all shards and retries, or zero if
  // unused.
  std::uint64_t flush_id = 0;
  // The whole request is refused if the script of an EVALSHA in it is missing.
  bool checks_scripts = false;
  // The shard first caches these scripts as EVAL does, unless it has had a later SCRIPT FLUSH.
  std::vector<std::string_view> scripts = {};
  std::uint64_t script_flushes = 0;

  std::string encoded() const;  // is empty if all fields have their defaults
  static std::optional<Routing> decode(std::string_view bytes);  // the result points into `bytes`
};

// `|open-forwarding node` closes that node's epoch and opens the next one. The reply is an array
// of the two numbers in Forwarders::Epoch.
inline constexpr std::string_view kOpenForwarding = "|open-forwarding";
// A shard without feature::kForwarding has no epochs. Its node that receives forwarded requests
// reports this epoch, and logs the requests without their Routing. No replica ever opens this
// epoch.
inline constexpr std::int64_t kUnloggedEpoch = INT64_MAX;

// The replicated state with which a shard rejects stale writes forwarded by nodes of other shards,
// as OpenEpoch does for its own members.
class Forwarders {
 public:
  struct Epoch {
    std::uint64_t number = 0;
    std::uint64_t last_seq = 0;  // no write with a higher Source::seq has had an effect
  };

  Epoch open(NodeId node);
  std::uint64_t epoch_of(NodeId node) const;  // zero if the node never opened an epoch
  // Must be called when the shard gets slots. If a slot moves away and back, a delayed write from
  // before could otherwise overwrite writes that another shard has acknowledged meanwhile.
  void close_all();
  Refusal check(const Routing& routing) const;  // checks the epoch and refusals_max
  void note_executed(const Routing::Source& source);

  // The number of requests in the log that have got a Refusal.
  std::uint64_t refusals() const { return refusals_; }
  void note_refusal() { ++refusals_; }

  bool empty() const { return epochs_.empty() && refusals_ == 0; }
  void encode(Writer& out) const;
  static Forwarders decode(Reader& in);  // fails `in` if the bytes are malformed

 private:
  std::map<NodeId, Epoch> epochs_;
  std::uint64_t refusals_ = 0;
};

}  // namespace holdfast::kv
