#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/histogram.hpp"
#include "base/time.hpp"
#include "frontend/shared/acl_log.hpp"
#include "frontend/shared/slowlog.hpp"
#include "kv/core/command.hpp"
#include "kv/core/removals.hpp"

namespace holdfast::frontend {

// Counts events per second.
class PerSecond {
 public:
  void add(Instant now, std::uint64_t count);
  // Returns the count of the last complete second, or zero if nothing was added in it.
  std::uint64_t at(Instant now) const;

 private:
  Instant second_start_;
  std::uint64_t current_count_ = 0;
  std::uint64_t previous_count_ = 0;
};

// Times of the requests of all commands together, for monitoring.
struct RequestTimes {
  // Their reader empties these two. Each command that is no write counts as a read.
  Histogram<8> recent_reads;
  Histogram<8> recent_writes;
  Histogram<1> commits;  // from proposing or forwarding a write until it is committed
  std::uint64_t commits_us = 0;
};

// The statistics of a node's commands since it started, for INFO, SLOWLOG and LATENCY.
// CONFIG RESETSTAT resets the counters of INFO. Not thread-safe.
class Statistics {
 public:
  struct CommandCounters {
    std::uint64_t calls = 0;
    std::uint64_t calls_by_scripts = 0;  // are not measured, and not counted in `calls`
    std::uint64_t microseconds = 0;
    std::uint64_t rejected = 0;  // refused before they were executed
    std::uint64_t failed = 0;    // executed, with an error as the reply
    Histogram<16> times;         // of `calls`; takes 3.6 KiB
  };
  struct Spike {
    std::uint64_t unix_seconds = 0;
    std::uint64_t milliseconds = 0;
  };
  struct Event {
    std::deque<Spike> history;  // the latest spikes, oldest first, at most one for each second
    std::uint64_t milliseconds_max = 0;
  };

  // These events are only counted.
  struct Counts {
    std::uint64_t commands = 0;
    std::uint64_t hosted_requests = 0;  // of other nodes' clients; they are not in `commands`
    std::uint64_t hits = 0;             // the keys that GET, GETEX and MGET found
    std::uint64_t misses = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t reads = 0;  // of a client's bytes
    std::uint64_t writes = 0;
    std::uint64_t evicted_clients = 0;  // because of maxmemory-clients
    std::uint64_t slow_readers = 0;     // were disconnected because of their unread output
    std::uint64_t slow_commands = 0;
    Duration slow_max{};  // of the execution of these commands
    Duration slow_sum{};
    Duration execution_sum{};  // of all measured commands, slow or not
  };

  // REQUIRES: `name` outlives this object, as names in the command tables do.
  void answered(Instant now, const kv::Command& row, Duration took, const kv::Reply& reply);
  void rejected(std::string_view name, const kv::Reply& reply);
  void called_by_scripts(std::string_view name, std::uint64_t count) {
    commands_[name].calls_by_scripts += count;
  }
  void failed_in_script(std::string_view name, const kv::Reply& error, bool was_executed) {
    ++(was_executed ? commands_[name].failed : commands_[name].rejected);
    count_error(error);
  }
  void received(Instant now, std::size_t bytes);
  void sent(Instant now, std::size_t bytes);
  // Records the phases of a request that took at least `threshold_ms`. Zero records none.
  void record_latency(std::uint64_t unix_seconds, const TimeSpent& spent,
                      std::uint64_t threshold_ms);
  // `removals` are the node's totals so far. INFO subtracts them from then on.
  void reset(const kv::Removals& removals);

  const std::map<std::string_view, CommandCounters>& commands() const { return commands_; }
  // The number of error replies, by their code, such as WRONGTYPE. Those without one count as ERR.
  const std::map<std::string, std::uint64_t>& errors() const { return errors_; }
  std::uint64_t errors_total() const;
  std::uint64_t commands_per_second(Instant now) const { return commands_rate_.at(now); }
  std::uint64_t bytes_in_per_second(Instant now) const { return bytes_in_rate_.at(now); }
  std::uint64_t bytes_out_per_second(Instant now) const { return bytes_out_rate_.at(now); }
  const kv::Removals& removals_at_reset() const { return removals_at_reset_; }
  std::map<std::string, Event, std::less<>>& latency() { return latency_; }

  std::size_t clients = 0;           // open connections
  std::set<std::uint64_t> monitors;  // the connections that sent MONITOR
  RequestTimes times;
  Counts counts;
  SlowLog slowlog;     // the requests whose execution took long
  SlowLog long_waits;  // those that waited long, for the disk for example
  AclLog acl_log;

 private:
  void count_keys(const kv::Reply& reply);
  void count_error(const kv::Reply& reply);
  void record_spike(const char* event, std::uint64_t unix_seconds, std::uint64_t ms);

  std::map<std::string_view, CommandCounters> commands_;
  // The same by the address of the name, which is faster to find.
  boost::unordered_flat_map<const void*, CommandCounters*> by_address_;
  std::map<std::string, std::uint64_t> errors_;
  std::map<std::string, Event, std::less<>> latency_;
  kv::Removals removals_at_reset_;
  PerSecond commands_rate_;
  PerSecond bytes_in_rate_;
  PerSecond bytes_out_rate_;
};

}  // namespace holdfast::frontend
