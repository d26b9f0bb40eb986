#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

namespace holdfast::sim {

// Knows for each job whether it was pushed, and when a node has handed it to a socket. A job is
// lost if it was neither handed over nor is in its queue. It is doubled if both are true, or if it
// was handed over twice.
class JobAccount {
 public:
  using Job = std::uint64_t;

  static std::string name_of(Job job);
  // Returns the jobs whose names occur in the bytes.
  static std::vector<Job> jobs_in(std::string_view bytes);

  // `may_be_deleted` says that a client deletes the job's queue now and then.
  Job make(bool may_be_deleted);
  void note_pushed(Job job, Instant now) { jobs_.at(job).pushed_at = now; }
  void note_sent(std::string_view bytes, Instant now);
  // A DEL that was sent at `began` is acknowledged.
  void note_delete(Instant began, Instant now);
  // Returns a complaint if a client that asked at this time must not see the job.
  std::optional<std::string> check_visible(Job job, Instant asked_at) const;

  // The jobs that were handed over since this time may be doubled.
  void allow_doubles_since(Instant since);
  // Returns a complaint about a job that is lost or doubled. `left` is what the queues have.
  std::optional<std::string> find_lost(const std::multiset<Job>& left) const;
  std::optional<std::string> find_doubled(const std::multiset<Job>& left) const;
  // Forgets that the jobs which are lost now were pushed, and returns their number.
  std::size_t allow_losses(const std::multiset<Job>& left);

 private:
  struct State {
    bool may_be_deleted = false;
    std::optional<Instant> pushed_at = {};   // when the push was acknowledged
    std::optional<Instant> deleted_at = {};  // when a later DEL was acknowledged
    std::optional<Instant> sent_at = {};     // the last time
    std::size_t sends = 0;
    std::size_t copies_max = 1;
  };

  static bool is_lost(Job job, const State& state, const std::multiset<Job>& left);

  std::map<Job, State> jobs_;
};

}  // namespace holdfast::sim
