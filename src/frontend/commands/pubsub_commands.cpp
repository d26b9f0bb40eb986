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

constexpr std::array kPubsubTable = {
    subscribe("psubscribe", -2, "2.0.0", "pattern [pattern ...]",
              "Listens for messages published to channels that match one or more patterns."),
    in_categories({}, row("pubsub", -2, kNone, nullptr, "pubsub", "2.8.0", "",
                          "A container for Pub/Sub commands.", Kind::kContainer)),
    row("pubsub|channels", -2, kNone, do_pubsub_channels, "pubsub", "2.8.0", "[pattern]",
        "Returns the active channels."),
    in_categories({}, help_of("pubsub|help", "pubsub", "6.2.0")),
    row("pubsub|numpat", 2, kNone, do_pubsub_numpat, "pubsub", "2.8.0", "",
        "Returns a count of unique pattern subscriptions."),
    row("pubsub|numsub", -2, kNone, do_pubsub_numsub, "pubsub", "2.8.0", "[channel ...]",
        "Returns a count of subscribers to channels."),
    row("pubsub|shardchannels", -2, kNone, do_pubsub_channels, "pubsub", "7.0.0", "[pattern]",
        "Returns the active shard channels."),
    row("pubsub|shardnumsub", -2, kNone, do_pubsub_numsub, "pubsub", "7.0.0", "[shardchannel ...]",
        "Returns the count of subscribers of shard channels."),
    subscribe("punsubscribe", -1, "2.0.0", "[pattern ...]",
              "Stops listening to messages published to channels that match one or more patterns."),
    subscribe("ssubscribe", -2, "7.0.0", "shardchannel [shardchannel ...]",
              "Listens for messages published to shard channels."),
    subscribe("subscribe", -2, "2.0.0", "channel [channel ...]",
              "Listens for messages published to channels."),
    subscribe("sunsubscribe", -1, "7.0.0", "[shardchannel ...]",
              "Stops listening to messages posted to shard channels."),
    subscribe("unsubscribe", -1, "2.0.0", "[channel ...]",
              "Stops listening to messages posted to channels."),
};
constinit const LocalRows kPubsubRows = kPubsubTable;

}  // namespace holdfast::frontend
