#include "toolsim/relay_probes.hpp"

#include <algorithm>

namespace holdfast::sim {

namespace {

std::vector<std::string> texts_in(const resp::Value& array) {
  std::vector<std::string> texts;
  for (const resp::Value& item : client::items_in(array)) texts.push_back(client::text_in(item));
  return texts;
}

}  // namespace

RelayProbes::Talk::Talk(ShardedWorld& store, ShardId shard, NodeId node)
    : world(store),
      conversation(store.cluster(shard), 0,
                   node ? node : store.rng().pick(store.cluster(shard).nodes())) {}

void RelayProbes::Talk::send(const Conversation::Commands& commands) {
  reply.reset();
  has_heard = false;
  conversation.ask(commands, [this](auto answer) { reply = std::move(answer), has_heard = true; });
}

bool RelayProbes::Talk::ask(const Conversation::Commands& commands) {
  if (!conversation.is_open()) return false;
  send(commands);
  world.run_until([this] { return has_heard; }, std::chrono::seconds(3));
  return is_well();
}

void RelayProbes::Talk::listen() {
  has_heard = !conversation.is_open();
  conversation.await_message(
      [this](auto message) { reply = std::move(message), has_heard = true; });
}

bool RelayProbes::succeeds(client::Words words) {
  const auto reply = world_.ask(world_.any_shard(), std::move(words));
  return reply && !reply->is_error();
}

void RelayProbes::write_keys() {
  for (const char letter : std::string_view("abcdefgh")) {
    const std::string key = std::string("fixed-") + letter;
    const auto reply = world_.ask(kHomeShard, {"SET", key, "v"});
    if (!reply || reply->is_error()) return;
    keys_.push_back(key);
  }
}

void RelayProbes::check_keys(const std::vector<std::string>& found, const char* command) {
  for (const std::string& key : keys_) {
    if (const auto times = std::ranges::count(found, key); times != 1) {
      throw Monitor::Violation(std::string(command) + " has returned " + key + " " +
                               std::to_string(times) + " times");
    }
  }
  counters_.add(std::string("relay: whole answers to ") + command);
}

void RelayProbes::scan_during_moves() {
  if (keys_.empty()) return;
  Talk talk(world_, world_.any_shard());
  std::vector<std::string> found;
  std::string cursor = "0";
  for (int moves = 0; moves == 0 || cursor != "0"; ++moves) {
    if (moves == 1 || moves == 3) moves_.move(world_.rng().pick(keys_));
    if (!talk.ask({{"SCAN", cursor, "COUNT", "20"}})) return;
    cursor = client::text_in(client::items_in(*talk.reply).at(0));
    for (std::string& key : texts_in(client::items_in(*talk.reply).at(1)))
      found.push_back(std::move(key));
  }
  check_keys(found, "SCAN");
  if (talk.ask({{"KEYS", "fixed-*"}})) check_keys(texts_in(*talk.reply), "KEYS");
}

void RelayProbes::ask_starting_node() {
  const ShardId shard = world_.any_shard();
  Cluster& cluster = world_.cluster(shard);
  const NodeId node = cluster.leader();
  if (!node || keys_.empty()) return;
  cluster.crash(node, false);
  cluster.start(node);
  Talk talk(world_, shard, node);
  if (talk.ask({{"KEYS", "fixed-*"}})) {
    check_keys(texts_in(*talk.reply), "KEYS after a start");
  } else if (talk.conversation.error().contains("shard add")) {
    throw Monitor::Violation("a starting node has answered " + talk.conversation.error());
  }
}

void RelayProbes::move_beside_listeners() {
  const std::string key = "followed";
  Talk waiter(world_, world_.any_shard()), subscriber(world_, world_.any_shard());
  if (!subscriber.ask({{"SSUBSCRIBE", key}})) return;
  subscriber.listen();
  waiter.send({{"BLPOP", key, "0"}});
  moves_.move(key);
  if (!succeeds({"RPUSH", key, "job"}) || !succeeds({"SPUBLISH", key, "news"})) return;
  world_.await([&] { return waiter.has_heard; }, "a waiting client has not followed its slot");
  world_.await([&] { return subscriber.has_heard; }, "a subscriber has missed a message");
  if (waiter.reply && client::is_error(*waiter.reply, resp::ErrorCode::kMoved))
    throw Monitor::Violation("a client without cluster mode got MOVED");
  if (waiter.is_well() && subscriber.is_well()) counters_.add("relay: listeners have followed");
}

void RelayProbes::crash_beside_cache() {
  const std::string key = "cached";
  const ShardId owner = moves_.owner_of(key);
  Talk cache(world_, moves_.other_than(owner));
  if (!cache.ask({{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}, {"GET", key}})) return;
  cache.listen();
  Cluster& cluster = world_.cluster(owner);
  if (const NodeId leader = cluster.leader()) {
    cluster.crash(leader, false);
    cluster.start(leader);
  }
  world_.await([&] { return cluster.leader() != NodeId(); }, "a shard has elected no leader");
  if (!succeeds({"SET", key, "new"})) return;
  world_.await([&] { return cache.has_heard; }, "a client keeps an old value in its cache");
  counters_.add("relay: caches emptied");
}

}  // namespace holdfast::sim
