#include "toolsim/promise.hpp"

namespace holdfast::sim {

Promise::Promise(World& world, std::string name, std::vector<std::string> keys)
    : world_(world), name_(std::move(name)), keys_(std::move(keys)), deadline_(world.deadline()) {
  for (const std::string& key : keys_) world.moves().keep_moving(key);
}

void Promise::prepare(Plan& plan, Rng& /*rng*/) {
  plan.has_clients = false;
  plan.duration = std::max<Duration>(plan.duration, std::chrono::seconds(10));
}

void Promise::run(std::vector<std::function<void()>> clients) {
  clients.emplace_back([this] {
    disturb_owners();
    world_.recover();
  });
  world_.run_together(std::move(clients));
}

// Injects faults into the shards that own keys_. Sometimes a leader is paused until another leader
// is elected and the clients have timed out. When the old leader resumes, its stale requests race
// with the clients' new requests.
void Promise::disturb_owners() {
  Rng rng = world_.rng().fork();
  const Duration timeout = world_.plan().replica.request_timeout;
  const std::vector kinds{FaultKind::kLeaderPause, FaultKind::kLeaderPause, FaultKind::kLeaderKill,
                          FaultKind::kLeadershipTransfer, FaultKind::kPause};
  while (true) {
    world_.run_for(rng.between(timeout / 4, timeout));
    const ShardId owner = world_.moves().owner_of(rng.pick(keys_));
    if (!world_.has_faults()) return;
    const Fault fault{.kind = rng.pick(kinds),
                      .lasts = rng.between(timeout / 10, 2 * timeout),
                      .draw = rng.seed(),
                      .shard = owner};
    world_.strike(owner, fault);
    if (rng.chance(0.3)) {
      world_.run_for(timeout / 20);
      world_.isolate(owner, fault.lasts * 2 / 3);
    }
    world_.run_for(fault.lasts / 2);
  }
}

bool Promise::goes_on() const {
  constexpr std::size_t kCalmChecksMin = 10;
  if (calm_checks_ >= kCalmChecksMin) return false;
  if (world_.now() < deadline_) return true;
  throw World::Violation(name_ + ": clients make no progress after healing. " + world_.describe());
}

void Promise::check(bool holds, const std::string& complaint) {
  if (!holds) throw World::Violation(name_ + ": " + complaint);
  world_.counters().add("promises: " + name_ + (world_.has_faults() ? ", during faults" : ""));
  if (!world_.has_faults()) ++calm_checks_;
}

bool RoamingClient::next_round() {
  World& world = promise_.world();
  world.run_for(rng_.between(std::chrono::milliseconds(1), std::chrono::milliseconds(60)));
  is_new_ = !is_open() || rng_.chance(0.02);
  if (is_new_) talk_.emplace(world.any_node(rng_));
  return promise_.goes_on();
}

void RoamingClient::reconnect_to_same_node() {
  const Endpoint node = talk_->endpoint();
  talk_.emplace(node);
}

std::vector<resp::Value> RoamingClient::ask_all(const Talk::Commands& commands,
                                                std::optional<Duration> timeout) {
  const Duration patience =
      timeout.value_or(promise_.world().plan().replica.request_timeout * 3 / 2);
  std::vector<resp::Value> replies;
  if (is_open()) talk_->send(commands);
  while (is_open() && replies.size() < commands.size()) {
    std::optional<resp::Value> next = talk_->receive(patience);
    if (!next) {
      close();
    } else if (const auto* push = std::get_if<resp::Value::Push>(&next->value)) {
      on_push_(*push);
    } else {
      replies.push_back(std::move(*next));
    }
  }
  const auto is_refusal = [](const resp::Value& reply) {
    return reply.is_error() && is_temporary_error(*error_text(reply));
  };
  if (std::ranges::any_of(replies, is_refusal) && rng_.chance(0.5)) close();
  replies.resize(commands.size(), {resp::Value::Error{"UNKNOWN the connection has ended"}});
  return replies;
}

std::optional<std::string> RoamingClient::next_message() {
  const std::optional<resp::Value> next = talk_->receive(2 * Talk::kTimeout);
  if (!next || client::items_in(*next).size() != 3 || !promise_.goes_on()) return std::nullopt;
  return client::text_in(client::items_in(*next)[2]);
}

}  // namespace holdfast::sim
