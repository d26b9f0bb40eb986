#include "health/store_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>

#include "base/address.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

constexpr std::uint64_t kSecondsToConnect = 5;
constexpr std::int64_t kShardClockMsMax = 5000;
constexpr std::uint64_t kUnevenBytesMin = 1 << 30;

Problem not_added(std::uint64_t shard, Problem::Severity severity) {
  return {"shard_not_added",
          severity,
          {},
          fmt::format("Shard {} serves no data, because it was not added to its store.", shard),
          "Run `holdfast shard add` with the address of one of its nodes, and with nodes of shard "
          "1 in --endpoints."};
}

void examine_shard(const ShardFacts& shard, std::vector<Problem>& found) {
  if (!shard.is_up) {
    found.push_back({"shard_down",
                     Problem::Severity::kCritical,
                     {},
                     fmt::format("Shard {} is down or can't be reached, and with it {} slots. {} "
                                 "of its {} nodes answer.",
                                 shard.shard, shard.slots, shard.nodes_up, shard.nodes),
                     fmt::format("Run `holdfast doctor --endpoints {}`. If it is well, check the "
                                 "network between the shards' peer ports.",
                                 as_text(shard.address))});
  } else if (shard.behind_ms >= kBehindMsMax) {
    found.push_back({"catalog_behind",
                     Problem::Severity::kWarning,
                     {},
                     fmt::format("For {}, shard {} has had other users, functions, settings or "
                                 "owners of slots than this one.",
                                 time_text(shard.behind_ms), shard.shard),
                     "Read the logs of both leaders. The shard that is behind may have a full "
                     "disk, or a clock that is behind."});
  }
  if (!shard.is_up || std::abs(shard.clock_ahead_ms) < kShardClockMsMax) return;
  found.push_back(
      {"shard_clock",
       Problem::Severity::kWarning,
       {},
       fmt::format(
           "The clock of shard {} is {} {} this one's, so a moment of the archive is that inexact.",
           shard.shard, time_text(static_cast<std::uint64_t>(std::abs(shard.clock_ahead_ms))),
           shard.clock_ahead_ms > 0 ? "ahead of" : "behind"),
       "Check NTP on the machines of both shards."});
}

void examine_moves(const ShardFacts& shard, std::vector<Problem>& found) {
  if (shard.lost_slots > 0) {
    found.push_back(
        {"slots_unserved",
         Problem::Severity::kCritical,
         {},
         fmt::format("Shard {} does not serve {} slots, whose keys are not in its backup.",
                     shard.shard, shard.lost_slots),
         "Restore all shards to one moment, or give these keys up with `holdfast shard replace "
         "--accept-loss`."});
  }
  if (shard.move_trouble.empty()) return;
  found.push_back({"move_stuck",
                   Problem::Severity::kWarning,
                   {},
                   fmt::format("Shard {} can't give {} slots away: {}.", shard.shard,
                               shard.moving_slots, shard.move_trouble),
                   "Remove the cause, and the move goes on. `holdfast shard cancel` ends it."});
}

// A store is full when its fullest shard is. A shard without slots was left empty on purpose.
void examine_balance(const std::vector<ShardFacts>& shards, std::vector<Problem>& found) {
  auto serving = shards | std::views::filter([](const ShardFacts& shard) {
                   return shard.is_up && shard.slots > 0;
                 });
  const auto is_giving = [](const ShardFacts& shard) { return shard.moving_slots > 0; };
  if (serving.empty() || std::ranges::any_of(shards, is_giving)) return;
  const auto [least, most] = std::ranges::minmax(serving, {}, &ShardFacts::memory_bytes);
  if (most.memory_bytes < 2 * least.memory_bytes + kUnevenBytesMin) return;
  found.push_back(
      {"uneven",
       Problem::Severity::kWarning,
       {},
       fmt::format("Shard {} uses {} of memory for {} slots, and shard {} only {} for {}.",
                   most.shard, size_text(most.memory_bytes), most.slots, least.shard,
                   size_text(least.memory_bytes), least.slots),
       "Run `holdfast shard rebalance`. If the numbers of slots are equal already, "
       "give some of the fuller shard's away with `holdfast shard move`."});
}

// Nodes of different shards may share a machine, so it is easy to put two of one shard there, too.
// Nodes on loopback are a trial.
void examine_machines(const View& view, std::uint64_t shard, std::vector<Problem>& found) {
  const auto host_of = [](const Member& member) {
    const auto address = Address::parse(member.address);
    return member.is_voter() && address && !address->is_loopback() ? address->host : "";
  };
  for (const Member& member : view.members) {
    const std::string host = host_of(member);
    const auto is_elsewhere = [&](const Member& other) { return host_of(other) != host; };
    const auto voters = std::ranges::count(view.members, host, host_of);
    if (host.empty() || voters < 2 || beyond_majority(view, is_elsewhere) >= 0) continue;
    found.push_back(
        {"shared_machine",
         Problem::Severity::kWarning,
         {},
         fmt::format("{} voters of shard {} are at {}, so the shard fails with that host.", voters,
                     shard, as_text(host)),
         "Give each voter of a shard its own machine, with `holdfast member replace`."});
    return;
  }
}

}  // namespace

std::string spanning_requests(const View& view) {
  SpanFacts all;
  for (const Member& member : view.members) {
    if (!member.facts) continue;
    all.requests += member.facts->spans.requests;
    if (member.facts->spans.examples.size() > all.examples.size())
      all.examples = member.facts->spans.examples;
  }
  if (all.requests == 0) return {};
  return fmt::format(
      "{} requests have spanned slots, and would fail on several shards: {}. Give the keys of a "
      "request one hash tag, or move the application to another database than 0.",
      all.requests, as_text(all.examples));
}

const Facts* witness_of_store(const View& view) {
  const Facts* best = nullptr;
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || !facts->raft.is_caught_up) continue;
    if (best == nullptr || facts->raft.role == "leader") best = facts;
  }
  return best;
}

std::vector<Problem> examine_store(const View& view) {
  const Facts* own = witness_of_store(view);
  if (own == nullptr || own->shard == 0) return {};
  if (own->shards.empty()) return {not_added(own->shard, Problem::Severity::kWarning)};
  std::vector<Problem> found;
  for (const ShardFacts& shard : own->shards) {
    if (shard.nodes == 0) {
      found.push_back(not_added(shard.shard, Problem::Severity::kCritical));
    } else if (shard.shard != own->shard && own->uptime_seconds >= kSecondsToConnect) {
      examine_shard(shard, found);
    }
    examine_moves(shard, found);
  }
  examine_balance(own->shards, found);
  examine_machines(view, own->shard, found);
  return found;
}

}  // namespace holdfast::health
