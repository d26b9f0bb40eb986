#include "health/store_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/address.hpp"
#include "health/moves.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

constexpr std::uint64_t kUnevenBytesMin = 1 << 30;

Problem not_added(std::uint64_t shard, Problem::Severity severity) {
  return {
      "shard_not_added",
      severity,
      {},
      fmt::format("Shard {} serves no data, because it was not added to its store, or was removed.",
                  shard),
      "Run `holdfast shard add` with the address of one of its nodes, and with nodes of shard "
      "1 in --endpoints."};
}

std::string how_to_replace(std::uint64_t shard) {
  return fmt::format(
      "make new folders with `holdfast restore BACKUP --shard {}`, start their nodes, and run "
      "`holdfast shard replace ADDRESS` with another shard in --endpoints. Without a backup, start "
      "them empty, and add --accept-loss. See \"A shard that is lost\" in docs/disasters.md.",
      shard);
}

void examine_shard(const ShardFacts& shard, std::vector<Problem>& found) {
  if (!shard.is_up) {
    found.push_back(Problem::critical(
        "shard_down",
        fmt::format("Shard {} is down or can't be reached, and with it {} slots. {} "
                    "of its {} nodes answer.",
                    shard.shard, shard.slots, shard.nodes_up, shard.nodes),
        "Start or repair its nodes. If `holdfast doctor` finds them well, check the "
        "network between the shards' peer ports. If its data is gone for good, " +
            how_to_replace(shard.shard)));
  } else if (shard.behind_ms >= kBehindMsMax) {
    found.push_back(
        Problem::warning("catalog_behind",
                         fmt::format("For {}, shard {} has had other users, functions, settings or "
                                     "owners of slots than this one.",
                                     time_text(shard.behind_ms), shard.shard),
                         "Read the logs of both leaders. The shard that is behind may have a full "
                         "disk, or a clock that is behind."));
  }
}

void examine_lost_slots(const ShardFacts& shard, std::vector<Problem>& found) {
  if (shard.lost_slots > 0) {
    found.push_back(Problem::critical(
        "slots_unserved",
        fmt::format("Shard {} does not serve {} slots, whose keys are not in its backup.",
                    shard.shard, shard.lost_slots),
        "Restore all shards to one moment, or give these keys up with `holdfast shard replace "
        "ADDRESS --accept-loss`."));
  }
}

// With data tiering, a shard's memory is nearly full however much data it has. So this replaces the
// memory of each shard by the size of its data, as far as that is known.
std::vector<ShardFacts> with_sizes_of_data(const View& view, const Facts& own) {
  std::vector<ShardFacts> shards = own.shards;
  for (ShardFacts& shard : shards) {
    const auto told = std::ranges::find(view.other_shards, shard.shard, &ShardHealth::shard);
    if (shard.shard == own.shard) {
      shard.memory_bytes = own.whole_data_bytes();
    } else if (told != view.other_shards.end() && told->data_bytes != 0) {
      shard.memory_bytes = told->data_bytes;
    }
  }
  return shards;
}

// Warns of uneven memory use, because a store is full as soon as one shard is. Shards without slots
// are ignored, because they are empty on purpose.
void examine_balance(const View& view, const Facts& own, std::vector<Problem>& found) {
  const std::vector<ShardFacts> shards =
      own.tiering.is_on ? with_sizes_of_data(view, own) : own.shards;
  auto serving = shards | std::views::filter([](const ShardFacts& shard) {
                   return shard.is_up && shard.slots > 0;
                 });
  const auto is_giving = [](const ShardFacts& shard) { return shard.moving_slots > 0; };
  if (serving.empty() || std::ranges::any_of(shards, is_giving)) return;
  const auto [least, most] = std::ranges::minmax(serving, {}, &ShardFacts::memory_bytes);
  if (most.memory_bytes < 2 * least.memory_bytes + kUnevenBytesMin) return;
  found.push_back(Problem::warning(
      "uneven",
      fmt::format("Shard {} uses {} of {} for {} slots, and shard {} only {} for {}.", most.shard,
                  size_text(most.memory_bytes), own.tiering.is_on ? "memory and disk" : "memory",
                  most.slots, least.shard, size_text(least.memory_bytes), least.slots),
      "Run `holdfast shard rebalance --by memory`."));
}

}  // namespace

bool is_in_store(const Facts& facts) {
  return facts.shard <= 1 || std::ranges::count(facts.shards, facts.shard, &ShardFacts::shard) > 0;
}

bool awaits_replacement(const Facts& facts) {
  return !is_in_store(facts) && facts.obstacles.claiming_shard != 0;
}

Problem lost_shard(std::uint64_t shard) {
  return Problem::critical(
      "shard_not_added",
      fmt::format("Another cluster runs at the addresses of shard {}, whose nodes were started "
                  "with empty or restored folders.",
                  shard),
      "Start them with their own folders. If these are lost, " + how_to_replace(shard));
}

// Warns if the loss of one host would cost this shard its quorum. When machines run nodes of
// several shards, two voters of one shard easily end up together by mistake. Loopback addresses are
// ignored, because they indicate a test setup.
std::vector<Problem> examine_machines(const View& view) {
  std::vector<Problem> found;
  const Facts* own = witness_of_store(view);
  if (own == nullptr || own->shards.empty()) return found;
  const auto host_of = [](const Member& member) {
    const auto address = Address::parse(member.address);
    return member.is_voter() && address && !address->is_loopback() ? address->host : "";
  };
  for (const Member& member : view.members) {
    const std::string host = host_of(member);
    const auto is_elsewhere = [&](const Member& other) { return host_of(other) != host; };
    const auto voters = std::ranges::count(view.members, host, host_of);
    if (host.empty() || voters < 2 || beyond_majority(view, is_elsewhere) >= 0) continue;
    found.push_back(Problem::warning(
        "shared_machine",
        fmt::format("{} voters of shard {} are at {}, so the shard fails with that host.", voters,
                    own->shard, as_text(host)),
        "Give each voter of a shard its own machine, with `holdfast member replace`."));
    break;
  }
  return found;
}

std::string spanning_advice(std::string_view splittable, std::string_view atomic) {
  std::string text;
  if (!splittable.empty()) {
    text =
        "`CONFIG SET cross-slot-commands split` would serve these, but atomically only for each "
        "slot: " +
        as_text(splittable) + ".";
  }
  if (atomic.empty()) return text;
  return text + (text.empty() ? "" : " ") +
         "These need one hash tag for the keys of a request, or another database than 0, which "
         "stays whole: " +
         as_text(atomic) + ".";
}

std::string spanning_requests(const View& view) {
  std::uint64_t requests = 0;
  std::string_view splittable, atomic;  // the longest lists of examples among the members
  for (const Member& member : view.members) {
    if (!member.facts) continue;
    const SpanFacts& spans = member.facts->spans;
    requests += spans.requests;
    if (spans.examples.size() > atomic.size()) atomic = spans.examples;
    if (spans.splittable_examples.size() > splittable.size())
      splittable = spans.splittable_examples;
  }
  if (requests == 0) return {};
  return fmt::format("{} requests have spanned slots, and would fail on several shards. {}",
                     requests, spanning_advice(splittable, atomic));
}

const Facts* witness_of_store(const View& view) {
  const auto rank = [](const Facts& facts) {
    return std::pair(facts.raft.is_caught_up, facts.raft.role == "leader");
  };
  const Facts* best = nullptr;
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || (!facts->raft.is_caught_up && facts->shards.empty())) continue;
    if (best == nullptr || rank(*facts) > rank(*best)) best = facts;
  }
  return best;
}

std::vector<Problem> examine_store(const View& view) {
  const Facts* own = witness_of_store(view);
  if (own == nullptr || own->shard == 0) return {};
  if (awaits_replacement(*own)) return {lost_shard(own->shard)};
  if (!is_in_store(*own)) return {not_added(own->shard, Problem::Severity::kWarning)};
  std::vector<Problem> found;
  for (const ShardFacts& shard : own->shards) {
    if (shard.nodes == 0) {
      found.push_back(not_added(shard.shard, Problem::Severity::kCritical));
    } else if (shard.shard != own->shard && own->is_settled()) {
      examine_shard(shard, found);
    }
    examine_lost_slots(shard, found);
  }
  std::ranges::move(examine_moves(*own), std::back_inserter(found));
  examine_balance(view, *own, found);
  return found;
}

}  // namespace holdfast::health
