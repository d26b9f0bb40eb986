#pragma once

#include <array>
#include <string>
#include <string_view>

#include "sim/talk.hpp"
#include "sim/world.hpp"
#include "toolsim/job_account.hpp"

namespace holdfast::sim {

// The producers and workers of the workload `queues`. They use all pops, without sessions.
class QueueClients {
 public:
  enum class Kind : std::uint8_t { kList, kSet, kSortedSet };
  struct Queue {
    std::string_view key;
    Kind kind;
    bool is_deleted;  // by run_deleter()
  };
  static constexpr std::array kQueues{
      Queue{"q:list", Kind::kList, false}, Queue{"q:set", Kind::kSet, false},
      Queue{"q:sorted", Kind::kSortedSet, false}, Queue{"q:permits", Kind::kList, true}};

  QueueClients(World& world, JobAccount& account) : world_(world), account_(account) {}

  // Most workers connect to this node from now on.
  void begin(Endpoint favorite);
  void stop() { is_stopped_ = true; }
  // Pushes this many jobs into each queue, at any node.
  void push(std::size_t count, Rng& rng);

  // These run until stop().
  void run_producer(Rng rng);
  void run_worker(Rng rng);
  void run_deleter(Rng rng);

 private:
  void take_blocking(Talk& talk, const Queue& queue, Rng& rng);
  void take_at_once(Talk& talk, const Queue& queue, Rng& rng);
  void check_reply(const resp::Value& reply, Instant asked_at) const;

  World& world_;
  JobAccount& account_;
  Endpoint favorite_;
  bool is_stopped_ = false;
};

}  // namespace holdfast::sim
