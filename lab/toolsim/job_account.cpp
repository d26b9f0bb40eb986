#include "toolsim/job_account.hpp"

#include <fmt/format.h>

#include <ranges>

#include "base/integer.hpp"

namespace holdfast::sim {

namespace {

constexpr std::string_view kJobPrefix = "job<";

}  // namespace

std::string JobAccount::name_of(Job job) {
  return fmt::format("{}{}>", kJobPrefix, job);
}

std::vector<JobAccount::Job> JobAccount::jobs_in(std::string_view bytes) {
  std::vector<Job> jobs;
  for (std::size_t at = bytes.find(kJobPrefix); at != std::string_view::npos;
       at = bytes.find(kJobPrefix)) {
    bytes.remove_prefix(at + kJobPrefix.size());
    jobs.push_back(parse_unsigned<Job>(bytes.substr(0, bytes.find('>'))).value_or(0));
  }
  return jobs;
}

JobAccount::Job JobAccount::make(bool may_be_deleted) {
  const Job job = jobs_.size() + 1;
  jobs_[job].may_be_deleted = may_be_deleted;
  return job;
}

void JobAccount::note_sent(std::string_view bytes, Instant now) {
  for (const Job job : jobs_in(bytes)) {
    State& state = jobs_.at(job);
    state.sent_at = now;
    ++state.sends;
  }
}

void JobAccount::note_delete(Instant began, Instant now) {
  for (State& state : jobs_ | std::views::values) {
    if (state.may_be_deleted && !state.deleted_at && state.pushed_at && *state.pushed_at < began)
      state.deleted_at = now;
  }
}

std::optional<std::string> JobAccount::check_visible(Job job, Instant asked_at) const {
  if (jobs_.at(job).deleted_at.value_or(Instant::max()) >= asked_at) return std::nullopt;
  return name_of(job) + " has come back after its queue was deleted";
}

void JobAccount::allow_doubles_since(Instant since) {
  for (State& state : jobs_ | std::views::values) {
    if (state.sent_at && *state.sent_at >= since) ++state.copies_max;
  }
}

bool JobAccount::is_lost(Job job, const State& state, const std::multiset<Job>& left) {
  return state.pushed_at && !state.may_be_deleted && state.sends == 0 && !left.contains(job);
}

std::optional<std::string> JobAccount::find_lost(const std::multiset<Job>& left) const {
  for (const auto& [job, state] : jobs_) {
    if (is_lost(job, state, left)) return name_of(job) + " was never sent, and is not in its queue";
  }
  return std::nullopt;
}

std::optional<std::string> JobAccount::find_doubled(const std::multiset<Job>& left) const {
  for (const auto& [job, state] : jobs_) {
    if (state.sends + left.count(job) > state.copies_max) {
      return fmt::format("{} is doubled: it was sent {} times, and its queue has it {} times",
                         name_of(job), state.sends, left.count(job));
    }
  }
  return std::nullopt;
}

std::size_t JobAccount::allow_losses(const std::multiset<Job>& left) {
  std::size_t lost = 0;
  for (auto& [job, state] : jobs_) {
    if (!is_lost(job, state, left)) continue;
    state.pushed_at.reset();
    ++lost;
  }
  return lost;
}

}  // namespace holdfast::sim
