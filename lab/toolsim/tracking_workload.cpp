// Checks the client-side caching recipe of docs/messages.md. When a client gets the reply to a
// read, each value still in its cache must reflect all writes that were acknowledged before that
// read.

#include <fmt/format.h>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

using CountsByKey = std::map<std::string, std::uint64_t>;

void raise_counts(Promise& promise, CountsByKey& acknowledged) {
  for (RoamingClient writer(promise); writer.next_round();) {
    const std::string& key = writer.rng().pick(promise.keys());
    const std::uint64_t count = client::number_in(writer.ask({"INCR", key})).value_or(0);
    acknowledged[key] = std::max(acknowledged[key], count);
  }
}

bool begin_tracking(RoamingClient& reader) {
  client::Words tracking{"CLIENT", "TRACKING", "ON"};
  if (reader.rng().chance(0.3)) tracking.insert(tracking.end(), {"BCAST", "PREFIX", "tracked:"});
  if (reader.ask(client::Words{"HELLO", "3"}).is_error() || reader.ask(tracking).is_error())
    reader.close();
  return reader.is_open();
}

void use_cached_counts(Promise& promise, const CountsByKey& acknowledged) {
  CountsByKey cache;
  RoamingClient reader(promise);
  reader.on_push([&cache](const resp::Value::Push& push) {
    if (client::text_in(push.items.at(0)) != "invalidate") return;
    const std::vector<resp::Value>& keys = client::items_in(push.items.at(1));
    if (keys.empty()) cache.clear();
    for (const resp::Value& key : keys) cache.erase(client::text_in(key));
  });
  while (reader.next_round()) {
    if (reader.is_new()) cache.clear();
    if (reader.is_new() && !begin_tracking(reader)) continue;
    if (const std::string& key = reader.rng().pick(promise.keys()); !cache.contains(key)) {
      const resp::Value value = reader.ask({"GET", key});
      if (!value.is_error()) cache[key] = client::number_in(value).value_or(0);
    }
    CountsByKey least = acknowledged;
    if (reader.ask({"EXISTS", fmt::format("any:{}", reader.rng().below(8))}).is_error()) continue;
    for (const auto& [key, count] : cache) {
      promise.check(count >= least[key],
                    fmt::format("{} is still cached as {} after a read, though {} was acknowledged",
                                key, count, least[key]));
    }
  }
}

void check_tracking(World& world) {
  Promise promise(world, "cached values", {"tracked:a", "tracked:b", "tracked:c", "tracked:d"});
  CountsByKey acknowledged;
  const auto write = [&] { raise_counts(promise, acknowledged); };
  const auto read = [&] { use_cached_counts(promise, acknowledged); };
  promise.run({write, write, read, read, read});
}

}  // namespace

const Workload kTrackingWorkload{
    .name = "tracking", .run = check_tracking, .prepare = Promise::prepare, .shards_min = 2};

}  // namespace holdfast::sim
