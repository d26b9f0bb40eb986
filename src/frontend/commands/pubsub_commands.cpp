// PUBSUB. As in Redis Cluster, it only knows the subscribers of this node.

#include "frontend/commands/rows.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {
namespace {

// PUBSUB SHARDCHANNELS and SHARDNUMSUB are about shard channels.
const Subscriptions::Topics& channels(const LocalCall& call) {
  const bool is_sharded = lower(call.args[1]).starts_with("shard");
  return call.services.shared.subscriptions.topics(is_sharded ? Subscriptions::Kind::kShardChannel
                                                              : Subscriptions::Kind::kChannel);
}

// PUBSUB CHANNELS|SHARDCHANNELS [pattern]
Reply do_pubsub_channels(LocalCall& call) {
  if (call.args.size() > 3) return syntax_error();
  const auto pattern =
      kv::Glob::parse(call.args.size() == 3 ? call.args[2] : "*", kv::Case::kExact);
  Reply::Array names;
  for (const auto& [name, topic] : channels(call)) {
    if (pattern && pattern->matches(name)) names.push_back(Reply::bulk(name));
  }
  return Reply::array(std::move(names));
}

// PUBSUB NUMSUB|SHARDNUMSUB [channel …]
Reply do_pubsub_numsub(LocalCall& call) {
  Reply::Array counts;
  for (const std::string_view name : call.args.subspan(2)) {
    const auto topic = channels(call).find(name);
    counts.push_back(Reply::bulk(std::string(name)));
    counts.push_back(
        number_reply(topic == channels(call).end() ? 0 : topic->second.clients.size()));
  }
  return Reply::array(std::move(counts));
}

Reply do_pubsub_numpat(LocalCall& call) {
  return number_reply(
      call.services.shared.subscriptions.topics(Subscriptions::Kind::kPattern).size());
}

}  // namespace

// clang-format off
constexpr LocalCommand kPubsubTable[] = {
    {.spec = {.name = "psubscribe", .arity = -2, .channels = kv::Channels::kAllArePatterns,
     .since = "2.0.0", .syntax = "pattern [pattern ...]",
     .summary = "Like SUBSCRIBE, for all channels that fit patterns."}, .kind = Kind::kSubscribe,
     .topic = Topic::kPattern},
    {.spec = {.name = "pubsub", .arity = -2, .categories = 0, .since = "2.8.0",
     .summary = "The subscriptions at this node."}, .kind = Kind::kContainer},
    {.spec = {.name = "pubsub|channels", .arity = -2, .since = "2.8.0", .syntax = "[pattern]",
     .summary = "Names the channels that have subscribers at this node."},
     .run = do_pubsub_channels},
    help_of("pubsub|help", group::kPubsub, "6.2.0", 0),
    {.spec = {.name = "pubsub|numpat", .arity = 2, .since = "2.8.0",
     .summary = "Counts the patterns that have subscribers at this node."},
     .run = do_pubsub_numpat},
    {.spec = {.name = "pubsub|numsub", .arity = -2, .since = "2.8.0", .syntax = "[channel ...]",
     .summary = "Tells for each channel how many subscribers this node has."},
     .run = do_pubsub_numsub},
    {.spec = {.name = "pubsub|shardchannels", .arity = -2, .since = "7.0.0", .syntax = "[pattern]",
     .summary = "Like PUBSUB CHANNELS, for SSUBSCRIBE."}, .run = do_pubsub_channels},
    {.spec = {.name = "pubsub|shardnumsub", .arity = -2, .since = "7.0.0",
     .syntax = "[shardchannel ...]", .summary = "Like PUBSUB NUMSUB, for SSUBSCRIBE."},
     .run = do_pubsub_numsub},
    {.spec = {.name = "punsubscribe", .arity = -1, .since = "2.0.0", .syntax = "[pattern ...]",
     .summary = "Ends subscriptions of PSUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe, .topic = Topic::kPattern},
    {.spec = {.name = "ssubscribe", .arity = -2, .channels = kv::Channels::kAll, .since = "7.0.0",
     .syntax = "shardchannel [shardchannel ...]",
     .summary = "Like SUBSCRIBE, for the messages of SPUBLISH."}, .kind = Kind::kSubscribe,
     .topic = Topic::kShardChannel},
    {.spec = {.name = "subscribe", .arity = -2, .channels = kv::Channels::kAll, .since = "2.0.0",
     .syntax = "channel [channel ...]",
     .summary = "Delivers every later message of these channels, from whichever node."},
     .kind = Kind::kSubscribe, .topic = Topic::kChannel},
    {.spec = {.name = "sunsubscribe", .arity = -1, .since = "7.0.0", .syntax = "[shardchannel ...]",
     .summary = "Ends subscriptions of SSUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe, .topic = Topic::kShardChannel},
    {.spec = {.name = "unsubscribe", .arity = -1, .since = "2.0.0", .syntax = "[channel ...]",
     .summary = "Ends subscriptions of SUBSCRIBE; without arguments, all."},
     .kind = Kind::kSubscribe, .topic = Topic::kChannel},
};
// clang-format on
constexpr LocalRows kPubsubRows{group::kPubsub, kPubsubTable};

}  // namespace holdfast::frontend
