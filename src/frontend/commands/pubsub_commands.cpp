#include <algorithm>
#include <iterator>
#include <ranges>

#include "frontend/commands/rows.hpp"

namespace holdfast::frontend {
namespace {

// The subscribers of this node, and those that the other nodes have written to the log. As in Redis
// Cluster, a client in cluster mode sees only the former, because it adds up all nodes.
class VisibleSubscribers final : public kv::SubscriberView {
 public:
  explicit VisibleSubscribers(const LocalCall& call) : call_(call) {}

  std::uint64_t count(Topic kind, std::string_view name) const override {
    if (is_counted_by_master()) return 0;
    const Subscriptions& here = call_.services.shared.subscriptions;
    if (!call_.client.cluster_aware)
      return here.count(kind, name) + logged().count(kind, name, call_.settings.node);
    const auto topic = here.topics(kind).find(name);
    return topic == here.topics(kind).end() ? 0 : topic->second.own_clients();
  }

  std::vector<std::string_view> names(Topic kind) const override {
    std::vector<std::string_view> own, others, all;
    for (const auto& [name, topic] : call_.services.shared.subscriptions.topics(kind)) {
      if (!call_.client.cluster_aware || topic.own_clients() > 0) own.emplace_back(name);
    }
    if (!call_.client.cluster_aware) others = logged().names(kind, call_.settings.node);
    std::ranges::set_union(own, others, std::back_inserter(all));
    return all;
  }

 private:
  const kv::Subscribers& logged() const { return call_.services.machine.subscribers(); }

  // ioredis in cluster mode asks for the slots on a connection of its own, and sends READONLY on
  // those to replicas. Its connection to the master looks like any other, and is told the total. So
  // the replicas must add nothing.
  bool is_counted_by_master() const {
    const ClientState& client = call_.client;
    return client.read_only && client.max_stale == Duration() && !client.cluster_aware &&
           !call_.settings.is_standalone && call_.services.cluster.leader() != call_.settings.node;
  }

  const LocalCall& call_;
};

Reply do_pubsub(LocalCall& call) {
  return kv::answer_pubsub(call.args, VisibleSubscribers(call));
}

}  // namespace

// clang-format off
constexpr LocalCommand kPubsubTable[] = {
    {.spec = {.name = "psubscribe", .arity = -2, .channels = kv::Channels::kAllArePatterns,
     .since = "2.0.0", .syntax = "pattern [pattern ...]",
     .summary = "Like SUBSCRIBE, for all channels that fit patterns."}, .kind = Kind::kSubscribe,
     .is_at_sentinel = true, .topic = Topic::kPattern},
    {.spec = {.name = "pubsub", .arity = -2, .categories = 0, .since = "2.8.0",
     .summary = "The subscriptions at all nodes."}, .kind = Kind::kContainer},
    {.spec = {.name = "pubsub|channels", .arity = -2,
     .since = "2.8.0", .syntax = "[pattern]",
     .summary = "Names the channels that have subscribers."},
     .run = do_pubsub},
    help_of("pubsub|help", group::kPubsub, "6.2.0", 0),
    {.spec = {.name = "pubsub|numpat", .arity = 2,
     .since = "2.8.0",
     .summary = "Counts the patterns that have subscribers."},
     .run = do_pubsub},
    {.spec = {.name = "pubsub|numsub", .arity = -2,
     .since = "2.8.0", .syntax = "[channel ...]",
     .summary = "Tells for each channel how many subscribers it has."},
     .run = do_pubsub},
    {.spec = {.name = "pubsub|shardchannels", .arity = -2,
     .since = "7.0.0", .syntax = "[pattern]",
     .summary = "Like PUBSUB CHANNELS, for SSUBSCRIBE."}, .run = do_pubsub},
    {.spec = {.name = "pubsub|shardnumsub", .arity = -2,
     .since = "7.0.0",
     .syntax = "[shardchannel ...]", .summary = "Like PUBSUB NUMSUB, for SSUBSCRIBE."},
     .run = do_pubsub},
    {.spec = {.name = "punsubscribe", .arity = -1, .since = "2.0.0", .syntax = "[pattern ...]",
     .summary = "Ends subscriptions of PSUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe,
     .is_at_sentinel = true, .topic = Topic::kPattern},
    {.spec = {.name = "ssubscribe", .arity = -2,
     .reach = kv::Reach::kChannels, .channels = kv::Channels::kAll, .since = "7.0.0",
     .syntax = "shardchannel [shardchannel ...]",
     .summary = "Like SUBSCRIBE, for the messages of SPUBLISH."}, .kind = Kind::kSubscribe,
     .topic = Topic::kShardChannel},
    {.spec = {.name = "subscribe", .arity = -2, .channels = kv::Channels::kAll, .since = "2.0.0",
     .syntax = "channel [channel ...]",
     .summary = "Delivers every later message of these channels, from whichever node."},
     .kind = Kind::kSubscribe,
     .is_at_sentinel = true, .topic = Topic::kChannel},
    {.spec = {.name = "sunsubscribe", .arity = -1, .since = "7.0.0", .syntax = "[shardchannel ...]",
     .summary = "Ends subscriptions of SSUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe, .topic = Topic::kShardChannel},
    {.spec = {.name = "unsubscribe", .arity = -1, .since = "2.0.0", .syntax = "[channel ...]",
     .summary = "Ends subscriptions of SUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe,
     .is_at_sentinel = true, .topic = Topic::kChannel},
};
// clang-format on
constexpr LocalRows kPubsubRows{group::kPubsub, kPubsubTable};

}  // namespace holdfast::frontend
