#include "server/monitoring/history.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/patience.hpp"
#include "health/refusals.hpp"
#include "health/serving.hpp"
#include "health/text.hpp"
#include "replica/writes/restored_cluster.hpp"

namespace holdfast::server {

namespace {

constexpr Duration kHistorySpan = std::chrono::hours(1);
// The minimum time between two points of the history. Samples come about once a second, and the
// margin keeps a slightly early sample from being dropped.
constexpr Duration kPointPauseMin = std::chrono::milliseconds(900);
constexpr Duration kStallMin = std::chrono::seconds(5);
// How many events of each kind are kept. With one shared limit, frequent snapshot events would push
// out rare ones such as elections.
constexpr std::ptrdiff_t kEventsOfKindMax = 20;

const char* seat_of(const health::Member& member) {
  return member.is_voter() ? "voter" : "learner";
}

const health::ShardFacts* row_of_shard(const health::Facts& facts, std::uint64_t shard) {
  const auto row = std::ranges::find(facts.shards, shard, &health::ShardFacts::shard);
  return row == facts.shards.end() ? nullptr : &*row;
}

// Whether `shard` has joined the store between the two samples. When this node's own shard joins,
// it sees all shards for the first time. Those with lower numbers were there before, so they don't
// count as new.
bool is_new_shard(const health::Facts& before, const health::Facts& after, std::uint64_t shard) {
  if (before.shards.empty()) return shard > 1 && shard >= after.shard;
  return row_of_shard(before, shard) == nullptr;
}

}  // namespace

void History::add(Instant at, std::uint64_t unix_ms, const node::Sample& sample) {
  const Duration pause = at - std::exchange(at_, at);
  unix_ms_ = unix_ms;
  add_point(sample.view);
  if (!view_) {
    note("node", fmt::format("This node started, with version {}.", sample.view.own().build));
  } else {
    if (pause >= stretched(kStallMin)) {
      note("node", fmt::format("This node stood still for {} s.", pause / std::chrono::seconds(1)),
           true);
    }
    compare_restore(*view_, sample);
    // Skip these events during the initial catch-up, which replays changes that are long past.
    if (has_caught_up_) {
      compare_membership(*view_, sample.view);
      compare_shards(view_->own(), sample.view.own());
      compare_moves(view_->own(), sample.view.own());
    }
  }
  compare_leader(sample);
  if (view_) compare_majority(*view_, sample.view);
  compare_refusals(sample.view);
  if (std::exchange(snapshots_, sample.events.snapshots) < sample.events.snapshots) {
    note("snapshot", fmt::format("This node has a new snapshot, up to entry {}.",
                                 sample.status.snapshot_index.value()));
  }
  has_caught_up_ |= sample.view.own().raft.is_caught_up;
  is_restored_ = sample.is_restored;
  view_ = sample.view;
}

void History::add_point(const health::View& view) {
  if (!points_.empty() && at_ - points_.back().at < kPointPauseMin) return;
  Point point{.at = at_};
  for (const health::Member& member : view.reporting()) {
    const health::LoadFacts& load = member.facts->load;
    point.reads_per_second += load.reads_per_second;
    point.writes_per_second += load.writes_per_second;
    point.read_p99_us = std::max(point.read_p99_us, load.read_p99_us);
    point.write_p99_us = std::max(point.write_p99_us, load.write_p99_us);
  }
  points_.push_back(point);
  while (at_ - points_.front().at > kHistorySpan) points_.pop_front();
}

void History::compare_leader(const node::Sample& sample) {
  const std::uint64_t term = sample.view.own().raft.term;
  if (!sample.status.leader || std::exchange(led_term_, term) == term) return;
  note("election",
       fmt::format("Node {} is the leader of term {}.", sample.status.leader.value(), term));
}

void History::compare_majority(const health::View& before, const health::View& after) {
  const bool has_majority = after.own().raft.has_majority;
  if (before.own().raft.has_majority && !has_majority) {
    majority_lost_at_ = at_;
    note("majority", "This node lost the majority, and refuses reads and writes.", true);
  } else if (has_majority && majority_lost_at_) {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(at_ - *majority_lost_at_).count();
    majority_lost_at_.reset();
    note("majority", fmt::format("This node has a majority again, after {} s.", seconds));
  }
}

void History::compare_membership(const health::View& before, const health::View& after) {
  for (const health::Member& member : after.members) {
    if (const health::Member* known = before.find(member.id)) {
      compare_member(*known, member);
    } else {
      note("member", fmt::format("Node {} was added as a {}.", member.id.value(), seat_of(member)));
    }
  }
  for (const health::Member& member : before.members) {
    if (after.find(member.id) != nullptr) continue;
    note("member", fmt::format("Node {} was removed.", member.id.value()));
  }
}

void History::compare_member(const health::Member& before, const health::Member& after) {
  const auto says = [&](std::string_view what) {
    return fmt::format("Node {} {}.", after.id.value(), what);
  };
  if (before.is_voter() != after.is_voter()) {
    note("member", says(fmt::format("became a {}", seat_of(after))));
  }
  const bool has_facts = before.facts && after.facts;
  if (has_facts && after.facts->uptime_seconds < before.facts->uptime_seconds) {
    note("member", says("is up, after a restart"));
  } else if (before.is_up != after.is_up) {
    const char* fault = after.is_connected ? "is frozen" : "is down";
    note("member", says(after.is_up ? "is up" : fault), !after.is_up);
  }
  if (!has_facts) return;
  const health::Facts& old = *before.facts;
  const health::Facts& facts = *after.facts;
  if (old.raft.snapshot_total_bytes == 0 && facts.raft.snapshot_total_bytes != 0) {
    note("snapshot",
         says("is receiving a snapshot of " + health::size_text(facts.raft.snapshot_total_bytes)));
  }
  if (old.disk.lost_files.empty() != facts.disk.lost_files.empty()) {
    const bool is_lost = !facts.disk.lost_files.empty();
    note("disk", says(is_lost ? "has lost files of its data folder" : "has all its files again"),
         is_lost);
  } else if (old.disk.is_full != facts.disk.is_full) {
    note("disk", says(facts.disk.is_full ? "has a full disk" : "has room on its disk again"),
         facts.disk.is_full);
  }
}

void History::compare_shards(const health::Facts& before, const health::Facts& after) {
  for (const health::ShardFacts& shard : after.shards) {
    if (const health::ShardFacts* known = row_of_shard(before, shard.shard)) {
      compare_shard(*known, shard);
    } else if (is_new_shard(before, after, shard.shard)) {
      note("shard", fmt::format("Shard {} was added.", shard.shard));
    }
  }
  for (const health::ShardFacts& shard : before.shards) {
    if (row_of_shard(after, shard.shard) == nullptr && shard.shard != 1)
      note("shard", fmt::format("Shard {} was removed.", shard.shard));
  }
  const bool is_stopped = !after.obstacles.shard_refusal.empty();
  if (before.obstacles.shard_refusal.empty() == is_stopped) {
    note("shard", is_stopped ? "This shard has stopped serving." : "This shard serves again.",
         is_stopped);
  }
}

void History::compare_shard(const health::ShardFacts& before, const health::ShardFacts& after) {
  if (before.is_up != after.is_up) {
    note("shard", fmt::format("Shard {} is {}.", after.shard, after.is_up ? "up" : "down"),
         !after.is_up);
  }
  if (before.lost_slots == 0 && after.lost_slots != 0) {
    note("shard",
         fmt::format("Shard {} lacks the keys of {} slots.", after.shard, after.lost_slots), true);
  }
  if (before.move_trouble.empty() && !after.move_trouble.empty()) {
    note("move",
         fmt::format("The slots that leave shard {} are stuck: {}.", after.shard,
                     after.move_trouble),
         true);
  }
}

// Records an event when slots begin or finish moving. A small move may begin and end between two
// samples, so a change in a shard's slot count also counts as a finished move.
void History::compare_moves(const health::Facts& before, const health::Facts& after) {
  if (after.moves.slots != 0) {
    if (before.moves.slots == 0)
      note("move", fmt::format("Slots have begun to move; {} are to go.", after.moves.slots));
    return;
  }
  const auto has_other_slots = [&](const health::ShardFacts& shard) {
    if (const health::ShardFacts* known = row_of_shard(before, shard.shard))
      return known->slots != shard.slots;
    return shard.slots != 0 && is_new_shard(before, after, shard.shard);
  };
  if (before.moves.slots == 0 && std::ranges::none_of(after.shards, has_other_slots)) return;
  std::vector<std::string> shares;
  shares.reserve(after.shards.size());
  for (const health::ShardFacts& shard : after.shards)
    shares.push_back(fmt::format("shard {} has {}", shard.shard, shard.slots));
  note("move", shares.empty() ? "Slots have moved."
                              : fmt::format("Slots have moved: {}.", fmt::join(shares, ", ")));
}

void History::compare_refusals(const health::View& view) {
  compare_refusal(0, health::refusals_in(view), health::serves(view));
  for (const health::ShardHealth& shard : view.other_shards)
    compare_refusal(shard.shard, shard.refusal, shard.serves);
}

// A cluster that serves nothing may report no refusal, although it has not recovered.
void History::compare_refusal(std::uint64_t shard, const std::string& refusal, bool serves) {
  if ((refusal.empty() && !serves) || std::exchange(refusals_[shard], refusal) == refusal) return;
  const std::string place = shard == 0 ? "" : fmt::format("in shard {}, ", shard);
  const std::string clause =
      refusal.empty() ? "no running node refuses requests any more" : refusal;
  note("refusal", health::as_sentence(place + clause), !refusal.empty());
}

void History::compare_restore(const health::View& before, const node::Sample& after) {
  if (before.cluster == 0 && replica::is_restored_cluster(after.view.cluster))
    note("restore", "This node now belongs to a cluster that began with a backup.");
  if (!has_caught_up_) return;
  const bool was_restoring = before.own().obstacles.is_restoring();
  const bool is_restoring = after.view.own().obstacles.is_restoring();
  if (after.is_restored && !is_restored_) {
    note("restore", "A backup was restored.");
  } else if (was_restoring != is_restoring) {
    note("restore", is_restoring ? "A restore has begun, so clients get LOADING."
                                 : "The restore was aborted.");
  }
}

void History::note(std::string_view kind, std::string text, bool is_fault) {
  if (std::ranges::count(events_, kind, &Event::kind) >= kEventsOfKindMax) {
    events_.erase(std::ranges::find(events_, kind, &Event::kind));
  }
  events_.push_back({at_, unix_ms_, kind, is_fault, std::move(text)});
}

}  // namespace holdfast::server
