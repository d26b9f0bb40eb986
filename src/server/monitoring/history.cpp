#include "server/monitoring/history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "health/text.hpp"

namespace holdfast::server {

namespace {

constexpr Duration kHistorySpan = std::chrono::hours(1);
// This is less than a second, so that samples which are about a second apart all count.
constexpr Duration kPointPauseMin = std::chrono::milliseconds(900);
constexpr Duration kStallMin = std::chrono::seconds(5);
// The limit is for each kind, so that frequent snapshots do not push out an election.
constexpr std::ptrdiff_t kEventsOfKindMax = 20;

const char* seat_of(const health::Member& member) {
  return member.is_voter() ? "voter" : "learner";
}

}  // namespace

void History::add(Instant at, std::uint64_t unix_ms, const health::Sample& sample) {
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
    compare_membership(*view_, sample.view);
  }
  compare_leader(sample);
  if (view_) compare_majority(*view_, sample.view);
  if (std::exchange(snapshots_, sample.events.snapshots) < sample.events.snapshots) {
    note("snapshot",
         fmt::format("This node has a new snapshot, up to entry {}.", sample.log.snapshot_index));
  }
  has_caught_up_ |= sample.view.own().raft.is_caught_up;
  view_ = sample.view;
}

void History::add_point(const health::View& view) {
  if (!points_.empty() && at_ - points_.back().at < kPointPauseMin) return;
  Point point{.at = at_};
  for (const health::Member& member : view.members) {
    if (member.current() == nullptr) continue;
    const health::LoadFacts& load = member.facts->load;
    point.reads_per_second += load.reads_per_second;
    point.writes_per_second += load.writes_per_second;
    point.read_p99_us = std::max(point.read_p99_us, load.read_p99_us);
    point.write_p99_us = std::max(point.write_p99_us, load.write_p99_us);
  }
  points_.push_back(point);
  while (at_ - points_.front().at > kHistorySpan) points_.pop_front();
}

void History::compare_leader(const health::Sample& sample) {
  const std::uint64_t term = sample.view.own().raft.term;
  if (!sample.log.leader || std::exchange(led_term_, term) == term) return;
  note("election",
       fmt::format("Node {} is the leader of term {}.", sample.log.leader.value(), term));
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
  // A node that catches up with the log for the first time sees changes that are long past.
  if (!has_caught_up_) return;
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
  if (old.disk.is_full != facts.disk.is_full) {
    note("disk", says(facts.disk.is_full ? "has a full disk" : "has room on its disk again"),
         facts.disk.is_full);
  }
}

void History::note(std::string_view kind, std::string text, bool is_fault) {
  if (std::ranges::count(events_, kind, &Event::kind) >= kEventsOfKindMax) {
    events_.erase(std::ranges::find(events_, kind, &Event::kind));
  }
  events_.push_back({at_, unix_ms_, kind, is_fault, std::move(text)});
}

}  // namespace holdfast::server
