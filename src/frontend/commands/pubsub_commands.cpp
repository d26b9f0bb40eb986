// PUBSUB. As in Redis Cluster, it only knows the subscribers of this node.

#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;

// PUBSUB SHARDCHANNELS and SHARDNUMSUB are about shard channels.
const Subscriptions::Topics& channels(const LocalCall& call) {
  const bool is_sharded = lower(call.args[1]).starts_with("shard");
  return call.services.subscriptions().topics(is_sharded ? Subscriptions::Kind::kShardChannel
                                                         : Subscriptions::Kind::kChannel);
}

}  // namespace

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
  return number_reply(call.services.subscriptions().topics(Subscriptions::Kind::kPattern).size());
}

}  // namespace holdfast::frontend
