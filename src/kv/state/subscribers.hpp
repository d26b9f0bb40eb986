#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/pattern_index.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// How many clients of each node have subscribed to each channel and pattern. These counts must be
// replicated, because scripts see them through PUBLISH and PUBSUB. Each node writes its own counts
// to the log; see node::SubscriberLog.
class Subscribers {
 public:
  enum class Kind : std::uint8_t { kChannel, kPattern, kShardChannel };
  static constexpr std::array kKinds{Kind::kChannel, Kind::kPattern, Kind::kShardChannel};
  // Subscriptions to longer names are not replicated, and are counted only at the client's node.
  static constexpr std::size_t kNameBytesMax = 64 << 10;

  // Returns false, and does nothing, if the name is too long.
  bool set(NodeId node, Kind kind, std::string_view name, std::uint32_t count);
  void remove(NodeId node);

  // These three leave out the clients of the node `except`.
  std::uint64_t count(Kind kind, std::string_view name, NodeId except = {}) const;
  std::uint64_t receivers(std::string_view channel, bool is_sharded, NodeId except = {}) const;
  std::vector<std::string_view> names(Kind kind, NodeId except = {}) const;  // sorted
  std::vector<std::string_view> names_at(NodeId node, Kind kind) const;
  std::size_t size(Kind kind) const { return topics(kind).size(); }

  // Returns a digest of each node's subscriptions: the sum of digest_of() over its channels and
  // patterns. Nodes without subscribers are left out.
  const std::map<NodeId, std::uint64_t>& digests() const { return digests_; }
  static std::uint64_t digest_of(Kind kind, std::string_view name, std::size_t count);

  // For snapshots; see kv/store/snapshot_chunk.hpp. restore() returns false for malformed bytes.
  std::string encoded() const;
  bool restore(std::string_view bytes);

 private:
  struct Topic {
    std::map<NodeId, std::uint32_t> counts;  // zero counts are erased

    std::uint64_t sum(NodeId except) const;
  };
  using Topics = std::map<std::string, Topic, std::less<>>;
  const Topics& topics(Kind kind) const { return topics_[static_cast<std::size_t>(kind)]; }

  std::array<Topics, kKinds.size()> topics_;
  PatternIndex patterns_;
  std::map<NodeId, std::uint64_t> digests_;
};

// The subscription counts from which answer_pubsub() builds its replies.
class SubscriberView {
 public:
  virtual ~SubscriberView() = default;
  virtual std::uint64_t count(Subscribers::Kind kind, std::string_view name) const = 0;
  virtual std::vector<std::string_view> names(Subscribers::Kind kind) const = 0;
};

// Returns the reply to PUBSUB CHANNELS, NUMPAT, NUMSUB, SHARDCHANNELS or SHARDNUMSUB.
// REQUIRES: args[1] is one of these.
Reply answer_pubsub(Args args, const SubscriberView& view);

}  // namespace holdfast::kv
