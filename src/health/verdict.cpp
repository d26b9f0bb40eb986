#include "health/verdict.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "health/refusals.hpp"
#include "health/rooms.hpp"
#include "health/shard_comparison.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

void take_common_settings(const View& view, ShardHealth& shard) {
  auto members = view.reporting();
  if (members.empty()) return;
  shard.build = members.front().facts->build;
  shard.settings = members.front().facts->settings;
  for (const Member& member : members) {
    const Facts& facts = *member.facts;
    if (facts.build != shard.build) shard.build.clear();
    std::erase_if(shard.settings, [&](const auto& setting) {
      const auto own = facts.settings.find(setting.first);
      return own != facts.settings.end() && own->second != setting.second;
    });
  }
}

// Combines the shards' health into the verdict. If shard 1 is down, the store counts as down even
// if that shard has no slots, because shard 1 holds all databases other than 0.
void sum_up(const std::vector<ShardFacts>& rows, Verdict& verdict) {
  std::vector<std::uint64_t> down;
  std::vector<std::uint64_t> weak;
  std::uint64_t unserved = 0;
  for (const ShardHealth& shard : verdict.shards) {
    if (!shard.serves) down.push_back(shard.shard);
    if (shard.spare_voters == 0) weak.push_back(shard.shard);
    verdict.spare_voters = std::min(verdict.spare_voters, shard.spare_voters);
    const auto row = std::ranges::find(rows, shard.shard, &ShardFacts::shard);
    if (row != rows.end()) unserved += shard.serves ? row->lost_slots : row->slots;
  }
  verdict.serves = unserved == 0 && verdict.shards.front().serves;
  const std::size_t all = verdict.shards.size();
  const std::string refusals = refusals_of_shards(verdict.shards);
  if (!down.empty()) {
    verdict.summary = fmt::format("{} of {} shards serve: {} {} down, and {} slots can't be used.",
                                  all - down.size(), all, shards_text(down),
                                  down.size() == 1 ? "is" : "are", unserved);
  } else if (unserved > 0) {
    verdict.summary = fmt::format("All {} shards are up, but {} slots are lost.", all, unserved);
  } else if (!refusals.empty()) {
    verdict.summary = refusals;
  } else if (!weak.empty()) {
    verdict.summary =
        fmt::format("All {} shards serve, but {} can't lose a node.", all, shards_text(weak));
  } else {
    verdict.summary = fmt::format(
        "All {} shards serve, and each survives the loss of {}.", all,
        verdict.spare_voters == 1 ? "one node" : std::to_string(verdict.spare_voters) + " nodes");
  }
}

void gather_problems(std::uint64_t own_shard, Verdict& verdict) {
  for (const ShardHealth& shard : verdict.shards) {
    for (Problem problem : shard.problems) {
      problem.shard = shard.shard;
      problem.text.insert(0, fmt::format("Shard {}: ", shard.shard));
      if (problem.advice.contains("`holdfast member") || problem.advice.contains("`holdfast wait"))
        problem.advice += fmt::format(" The command needs `--shard {}`.", shard.shard);
      if (shard.shard != own_shard) problem.node = {};
      verdict.problems.push_back(std::move(problem));
    }
  }
  std::ranges::move(compare_shards(verdict.shards), std::back_inserter(verdict.problems));
}

}  // namespace

ShardHealth judge_cluster(const View& view) {
  if (view.members.empty()) return {.summary = "No node answers."};
  ShardHealth shard{.cluster = view.cluster,
                    .serves = serves(view),
                    .spare_voters = spare_voters(view),
                    .summary = survival(view),
                    .problems = examine_cluster(view),
                    .refusal = refusals_in(view)};
  take_common_settings(view, shard);
  for (const Member& member : view.members) {
    if (member.id == view.observer) {
      shard.keys = view.own().load.keys;
      shard.data_bytes = view.own().whole_data_bytes();
    }
    ShardHealth::Node node{.id = member.id, .address = member.address, .is_up = member.is_up};
    if (const Facts* facts = member.current()) {
      shard.shard = std::max(shard.shard, facts->shard);
      if (shard.page_url.empty()) shard.page_url = facts->ports.page;
      node.shard_address = facts->ports.shard;
      node.machine_id = facts->memory.machine_id;
      node.machine_bytes = facts->memory.machine_bytes;
      node.limit_bytes = facts->memory.limit_bytes;
    }
    shard.nodes.push_back(std::move(node));
  }
  return shard;
}

ShardHealth judge_from_outside(const ShardFacts& shard) {
  ShardHealth seen{.shard = shard.shard, .serves = shard.is_up};
  seen.tiering_obstacle = kNoReportOfRooms;
  seen.summary = shard.nodes_up == 0
                     ? "No node answers."
                     : fmt::format("{} of {} voters are up.", shard.nodes_up, shard.nodes);
  if (!shard.is_up) return seen;
  seen.spare_voters =
      static_cast<int>(shard.nodes_up - std::min(shard.nodes_up, shard.nodes / 2 + 1));
  if (shard.nodes_up >= shard.nodes) return seen;
  seen.problems.push_back(Problem::critical("node_down", "Only " + seen.summary,
                                            "Run `holdfast doctor`, which names the others."));
  return seen;
}

std::vector<ShardHealth> other_shards_of(const View& view) {
  std::vector<ShardHealth> others;
  const Facts* witness = witness_of_store(view);
  if (witness == nullptr || !is_in_store(*witness)) return others;
  for (const ShardFacts& row : witness->shards) {
    if (row.shard == witness->shard) continue;
    const auto told = std::ranges::find(view.other_shards, row.shard, &ShardHealth::shard);
    others.push_back(told != view.other_shards.end() ? *told : judge_from_outside(row));
    if (others.back().nodes.empty() && !row.address.empty())
      others.back().nodes.push_back({.id = {}, .address = row.address, .is_up = row.is_up});
  }
  return others;
}

Verdict judge(const View& view, ShardHealth own) {
  Verdict verdict{own.serves, own.spare_voters, own.summary, examine_store(view),
                  other_shards_of(view)};
  const Facts* witness = witness_of_store(view);
  if (witness == nullptr || verdict.shards.empty()) {
    verdict.problems.insert(verdict.problems.begin(), own.problems.begin(), own.problems.end());
  } else {
    own.shard = witness->shard;
    verdict.shards.push_back(std::move(own));
    std::ranges::sort(verdict.shards, {}, &ShardHealth::shard);
    sum_up(witness->shards, verdict);
    gather_problems(witness->shard, verdict);
  }
  std::ranges::stable_sort(verdict.problems, {}, &Problem::severity);
  return verdict;
}

}  // namespace holdfast::health
