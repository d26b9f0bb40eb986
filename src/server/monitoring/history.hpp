#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/sample.hpp"

namespace holdfast::server {

// Keeps an hour of chart data and the recent events for the status page, in memory. Events are
// found by comparing consecutive samples, so a state that lasts less than their interval may be
// missed.
class History {
 public:
  // One point of the charts. The rates are sums over all members, and the latencies are those of
  // the slowest member.
  struct Point {
    Instant at;
    std::uint64_t reads_per_second = 0;
    std::uint64_t writes_per_second = 0;
    std::uint64_t read_p99_us = 0;
    std::uint64_t write_p99_us = 0;
  };
  struct Event {
    Instant at;
    std::uint64_t unix_ms = 0;
    // "node", "election", "majority", "member", "snapshot", "disk", "refusal", "shard", "move" or
    // "restore"
    std::string_view kind;
    bool is_fault = false;
    std::string text;
  };

  // REQUIRES: `at` never decreases.
  void add(Instant at, std::uint64_t unix_ms, const node::Sample& sample);
  // Both lists are ordered oldest first.
  const std::deque<Point>& points() const { return points_; }
  const std::deque<Event>& events() const { return events_; }

 private:
  void add_point(const health::View& view);
  void compare_leader(const node::Sample& sample);
  void compare_majority(const health::View& before, const health::View& after);
  void compare_membership(const health::View& before, const health::View& after);
  void compare_member(const health::Member& before, const health::Member& after);
  void compare_shards(const health::Facts& before, const health::Facts& after);
  void compare_shard(const health::ShardFacts& before, const health::ShardFacts& after);
  void compare_moves(const health::Facts& before, const health::Facts& after);
  void compare_refusals(const health::View& view);
  void compare_refusal(std::uint64_t shard, const std::string& refusal, bool serves);
  void compare_restore(const health::View& before, const node::Sample& after);
  void note(std::string_view kind, std::string text, bool is_fault = false);

  std::deque<Point> points_;
  std::deque<Event> events_;
  Instant at_;  // the time of the newest sample
  std::uint64_t unix_ms_ = 0;
  std::optional<health::View> view_;  // the last sample's view, which add() compares with the next
  std::uint64_t snapshots_ = 0;
  std::uint64_t led_term_ = 0;  // the term of the last "election" event
  std::optional<Instant> majority_lost_at_;
  // The last noted refusal of each shard. The key of this node's own cluster is zero.
  std::map<std::uint64_t, std::string> refusals_;
  bool has_caught_up_ = false;
  bool is_restored_ = false;
};

}  // namespace holdfast::server
