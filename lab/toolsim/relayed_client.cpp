#include "toolsim/relayed_client.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kRelayedClientEvent = std::uint64_t{54} << 56;  // for Events::at()

}  // namespace

RelayedClient::RelayedClient(ShardedWorld& world, Recorder& recorder, Workload workload,
                             std::uint64_t client, Pace pace, Counters& counters)
    : world_(world),
      recorder_(recorder),
      workload_(workload),
      client_(client),
      pace_(pace),
      counters_(counters),
      rng_(world.rng().fork()) {}

void RelayedClient::next() {
  if (is_stopped_) return;
  if (pace_.rests != nullptr && *pace_.rests) return think(Pace::kRest);
  if (!conversation_ || !conversation_->is_open() || rng_.chance(0.02)) {
    Cluster& cluster = world_.cluster(rng_.pick(world_.shards()));
    conversation_.emplace(cluster, client_, rng_.pick(cluster.nodes()));
  }
  lincheck::Operation operation = workload_.next();
  Conversation::Commands commands{command_of(operation)};
  if (rng_.chance(0.1))
    commands[0].insert(commands[0].begin(), {"EVAL", "return redis.call(unpack(ARGV))", "0"});
  is_in_transaction_ = rng_.chance(0.1);
  if (is_in_transaction_) commands = {{"MULTI"}, commands[0], {"EXEC"}};
  const auto id = operation_.emplace(recorder_.began(std::move(operation)));
  conversation_->ask(commands, [this](const auto& reply) { finish(reply); });
  world_.events().after(std::chrono::seconds(4), kRelayedClientEvent,
                        [this, id, is_alive = is_alive_] {
                          if (!*is_alive || operation_ != id) return;
                          conversation_.reset();
                          finish(std::nullopt);
                        });
}

void RelayedClient::finish(const std::optional<resp::Value>& reply) {
  const auto id = *std::exchange(operation_, {});
  const std::string* error = reply ? error_text(*reply) : nullptr;
  if (!reply || (error != nullptr && is_unknown_error(*error))) {
    recorder_.lost(id);
    if (reply && error->contains("connection to shard")) counters_.add("relay: unknown outcomes");
  } else if (error == nullptr) {
    recorder_.answered(id, is_in_transaction_ ? client::items_in(*reply).at(0) : *reply);
    counters_.add("relay: operations answered");
  } else if (is_temporary_error(*error) || is_version_error(*error) ||
             is_error(*error, resp::ErrorCode::kExecAbort)) {
    recorder_.refused(id, *error);
  } else {
    throw Monitor::Violation("a client without cluster mode got " + *error);
  }
  think(reply && error == nullptr ? rng_.mostly_low(pace_.think_min, pace_.think_max)
                                  : Pace::kRest);
}

void RelayedClient::think(Duration time) {
  world_.events().after(time, kRelayedClientEvent, [this, is_alive = is_alive_] {
    if (*is_alive) next();
  });
}

}  // namespace holdfast::sim
