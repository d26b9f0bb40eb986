#include "replica/reads/long_read_lanes.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {
namespace {

constexpr std::uint64_t kFirstRank = 0;

// A reply takes a unit of work for each byte, and is in memory twice: as items and encoded.
std::uint64_t reply_bytes_in_lane(std::size_t lane, const kv::MemoryBudget& memory) {
  return 2 * std::min(kv::kLaneWorkEnds[lane], memory.request_bytes_max / 2);
}

}  // namespace

kv::Reply cancelled_search() {
  return kv::Reply::error(resp::ErrorCode::kTryAgain,
                          {"the search was not executed, because its connection is closed"});
}

void LongReadLanes::add(LongRead job, Place place) {
  const RequestKey key = job.completion.key;
  Lane& lane = lanes_[job.lane()];
  const std::uint64_t rank = place == Place::kFirst ? kFirstRank : lane.share + job.read.work + 1;
  lane.by_rank.emplace(rank, key);
  if (job.deadline) {
    deadlines_.emplace(*job.deadline, key);
    new_searches_.push_back(key);
  }
  const bool is_new = waiting_.emplace(key, Waiting{std::move(job), rank}).second;
  CHECK(is_new);
}

// With a memory-limit, a lane uses more than two threads only while the largest possible replies
// of all running reads fit into the memory of a few requests.
bool LongReadLanes::has_room(std::size_t lane, const kv::MemoryBudget& memory) const {
  constexpr std::size_t kAssuredThreads = 2;
  constexpr std::uint64_t kRequestsMax = 3;
  const std::size_t running = lanes_[lane].running;
  if (running >= threads_) return false;
  if (running < kAssuredThreads || memory.request_bytes_max == 0) return true;
  std::uint64_t bytes = reply_bytes_in_lane(lane, memory);
  for (std::size_t each = 0; each < kv::kLanes; ++each)
    bytes += lanes_[each].running * reply_bytes_in_lane(each, memory);
  return bytes <= kRequestsMax * memory.request_bytes_max;
}

std::vector<LongRead> LongReadLanes::take(const kv::MemoryBudget& memory) {
  std::vector<LongRead> begun;
  for (std::size_t number = 0; number < kv::kLanes; ++number) {
    Lane& lane = lanes_[number];
    while (!lane.by_rank.empty() && has_room(number, memory)) {
      const auto [rank, key] = *lane.by_rank.begin();
      const std::size_t sharing = lane.by_rank.size();
      const LongRead& job = begun.emplace_back(remove(key));
      lane.share += job.read.work / sharing;
      ++lane.running;
      running_[key] = {number, rank == kFirstRank ? Place::kFirst : Place::kByWork, job.deadline};
    }
  }
  return begun;
}

bool LongReadLanes::done(Completion& completion) {
  const RequestKey key = completion.key;
  const auto ended = running_.extract(key);
  CHECK(!ended.empty());
  const Running& last = ended.mapped();
  --lanes_[last.lane].running;
  const auto next = std::exchange(completion.unfinished, nullptr);
  if (!next) return false;
  add({std::move(*next), nullptr, std::move(completion), {}, last.deadline}, last.place);
  if (last.is_cancelled) refuse(key, cancelled_search());
  return true;
}

std::vector<std::uint64_t> LongReadLanes::take_delayed() {
  std::vector<std::uint64_t> clients;
  for (const RequestKey key : std::exchange(new_searches_, {})) {
    if (waiting_.contains(key)) clients.push_back(key.client);
  }
  return clients;
}

void LongReadLanes::expire(Instant now, const DeadlineExtension& extension) {
  while (!deadlines_.empty() && extension.end_of(next_deadline()) <= now) {
    refuse(
        deadlines_.begin()->second,
        kv::Reply::error(resp::ErrorCode::kTryAgain,
                         {"the search has waited for other searches until its request-timeout"}));
  }
}

void LongReadLanes::cancel_search(std::uint64_t client) {
  const auto running = running_.lower_bound({client, 0});
  if (running != running_.end() && running->first.client == client)
    running->second.is_cancelled = true;
  const auto waiting = waiting_.lower_bound({client, 0});
  if (waiting != waiting_.end() && waiting->first.client == client && waiting->second.job.deadline)
    refuse(waiting->first, cancelled_search());
}

LongRead LongReadLanes::remove(RequestKey key) {
  auto [job, rank] = std::move(waiting_.extract(key).mapped());
  lanes_[job.lane()].by_rank.erase({rank, key});
  if (job.deadline) deadlines_.erase({*job.deadline, key});
  return std::move(job);
}

void LongReadLanes::refuse(RequestKey key, kv::Reply error) {
  LongRead job = remove(key);
  job.read = {[unused = std::move(job.read), reply = std::move(error)] { return reply; }};
  job.deadline.reset();
  add(std::move(job), Place::kFirst);
}

}  // namespace holdfast::replica
