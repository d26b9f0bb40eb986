#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/client.hpp"
#include "sim/command_call.hpp"
#include "sim/recorder.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// The jobs that clients have put into one queue, and those that they have taken from it. Each job
// has a unique name.
class Jobs {
 public:
  void put(const std::string& job) { put_.insert(job); }
  // The outcome of the push is unknown.
  void maybe_put(const std::string& job) { maybe_put_.insert(job); }
  void took(const std::string& job);
  // A client does not know whether it has taken a job.
  void maybe_took() { ++maybe_taken_; }

  std::size_t put() const { return put_.size(); }  // acknowledged pushes
  std::size_t taken() const { return taken_.size(); }
  // Throws a Violation if a job was lost or doubled, or came from nowhere. `left` is what the queue
  // has in the end.
  void check(const std::vector<std::string>& left, bool may_be_doubled) const;

 private:
  std::set<std::string> put_;
  std::set<std::string> maybe_put_;
  std::set<std::string> taken_;
  std::size_t maybe_taken_ = 0;
  std::optional<std::string> taken_twice_;
};

// A client that puts jobs into a queue, or a worker that waits for them in BLPOP. It asks another
// node each time. Workers often leave while they wait, as if they were killed.
//
// With `exactly_once`, it repeats each command with ONCE until it knows the outcome, so no job may
// get lost with a worker. A worker that got nothing uses the same request number again, because an
// earlier attempt may still be executed. These commands are also recorded, so that the checker
// judges the order of the jobs.
class QueueClient final : public Client {
 public:
  enum class Role : std::uint8_t { kProducer, kWorker };
  QueueClient(World& world, Recorder& recorder, Jobs& jobs, std::uint64_t client, Role role,
              bool exactly_once, Rng rng);

  void start() override { begin(); }
  void stop() override { stopped_ = true; }
  bool is_idle() const override { return command_.empty(); }

  static std::string key(bool exactly_once) { return exactly_once ? "q1" : "q0"; }

 private:
  void begin();
  void send();
  void answered(std::optional<resp::Value> reply);
  void settle(const resp::Value& reply);
  void settle_unknown();
  void after(Duration time, void (QueueClient::*next)());
  void time_out() { answered(std::nullopt); }

  World& world_;
  Recorder& recorder_;
  Jobs& jobs_;
  std::uint64_t client_;
  Role role_;
  bool exactly_once_;
  Rng rng_;

  std::vector<std::string> command_;     // the one in progress; empty: none
  Recorder::OperationId operation_ = 0;  // the same; only if exactly_once_
  std::uint64_t jobs_made_ = 0;
  std::optional<std::int64_t> session_;
  std::uint64_t request_ = 0;
  bool may_be_executed_ = false;  // an earlier attempt had an unknown outcome
  bool stopped_ = false;
  std::optional<CommandCall> call_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
