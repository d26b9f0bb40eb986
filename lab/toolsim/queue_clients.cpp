#include "toolsim/queue_clients.hpp"

#include <optional>
#include <vector>

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

std::vector<client::Words> blocking_pops(const QueueClients::Queue& queue) {
  const std::string key(queue.key);
  if (queue.kind == QueueClients::Kind::kList) {
    return {{"BRPOP", key, "0.3"},
            {"BLPOP", key, "0"},
            {"BLMPOP", "0.3", "1", key, "RIGHT", "COUNT", "2"}};
  }
  return {{"BZPOPMIN", key, "0.3"},
          {"BZPOPMAX", key, "0"},
          {"BZMPOP", "0.3", "1", key, "MIN", "COUNT", "2"}};
}

std::vector<client::Words> plain_pops(const QueueClients::Queue& queue) {
  const std::string key(queue.key);
  if (queue.kind == QueueClients::Kind::kList)
    return {{"LPOP", key}, {"RPOP", key, "2"}, {"LMPOP", "1", key, "RIGHT"}};
  if (queue.kind == QueueClients::Kind::kSet) return {{"SPOP", key}, {"SPOP", key, "2"}};
  return {{"ZPOPMIN", key}, {"ZPOPMAX", key, "2"}, {"ZMPOP", "1", key, "MIN"}};
}

}  // namespace

void QueueClients::begin(Endpoint favorite) {
  favorite_ = favorite;
  is_stopped_ = false;
}

void QueueClients::push(std::size_t count, Rng& rng) {
  Talk talk(world_.any_node(rng));
  for (const Queue& queue : kQueues) {
    const std::array<std::string, 3> names{"LPUSH", "SADD", "ZADD"};
    client::Words words{names.at(std::to_underlying(queue.kind)), std::string(queue.key)};
    std::vector<JobAccount::Job> jobs;
    while (jobs.size() < count) {
      jobs.push_back(account_.make(queue.is_deleted));
      if (queue.kind == QueueClients::Kind::kSortedSet)
        words.push_back(std::to_string(jobs.back()));
      words.push_back(JobAccount::name_of(jobs.back()));
    }
    if (!talk.ask({words}, 1s)) return;
    for (const JobAccount::Job job : jobs) account_.note_pushed(job, world_.now());
  }
}

void QueueClients::run_producer(Rng rng) {
  while (!world_.run_until([this] { return is_stopped_; }, rng.between(20ms, 400ms))) push(2, rng);
}

void QueueClients::run_deleter(Rng rng) {
  while (!world_.run_until([this] { return is_stopped_; }, rng.between(100ms, 3s))) {
    const Instant began = world_.now();
    if (Talk(world_.any_node(rng)).ask({{"DEL", std::string(kQueues.back().key)}}, 1s))
      account_.note_delete(began, world_.now());
  }
}

void QueueClients::run_worker(Rng rng) {
  std::optional<Talk> talk;
  while (!is_stopped_) {
    if (!talk || !talk->is_open()) talk.emplace(rng.chance(0.7) ? favorite_ : world_.any_node(rng));
    const Queue& queue = kQueues.at(rng.below(kQueues.size()));
    if (queue.kind != Kind::kSet && rng.chance(0.7)) {
      take_blocking(*talk, queue, rng);
    } else {
      take_at_once(*talk, queue, rng);
    }
    world_.run_for(talk->is_open() ? rng.mostly_low(0ms, 30ms) : rng.between(1ms, 150ms));
  }
}

// The worker may leave at any moment. Sometimes its socket is full, so that the reply has to wait.
void QueueClients::take_blocking(Talk& talk, const Queue& queue, Rng& rng) {
  const bool is_slow = rng.chance(0.1);
  if (is_slow) {
    talk.stall(rng.between(10ms, 600ms));
    talk.send({{"PING"}});
    world_.run_for(5ms);
  }
  const Instant asked_at = world_.now();
  const Duration patience = rng.chance(0.15) ? rng.between(0ms, 10ms) : rng.between(100ms, 5s);
  talk.send({rng.pick(blocking_pops(queue))});
  for (int left = is_slow ? 2 : 1; left > 0; --left) {
    world_.run_until([&] { return talk.has_news() || is_stopped_; }, patience);
    const std::optional<resp::Value> reply = talk.receive(0s);
    if (!reply) return talk.close();
    check_reply(*reply, asked_at);
  }
}

// This worker does not leave, because its pops might stand then.
void QueueClients::take_at_once(Talk& talk, const Queue& queue, Rng& rng) {
  const Instant asked_at = world_.now();
  Talk::Commands pops{rng.pick(plain_pops(queue))};
  while (rng.chance(0.3))
    pops.push_back(rng.pick(plain_pops(kQueues.at(rng.below(kQueues.size())))));
  talk.send(pops);
  for (std::size_t left = pops.size(); left > 0; --left) {
    world_.await([&] { return talk.has_news() || talk.is_orphaned(); }, "a pop got no reply");
    const std::optional<resp::Value> reply = talk.receive(0s);
    if (!reply) return talk.close();
    check_reply(*reply, asked_at);
  }
}

void QueueClients::check_reply(const resp::Value& reply, Instant asked_at) const {
  for (const resp::Value& item : client::items_in(reply)) check_reply(item, asked_at);
  for (const JobAccount::Job job : JobAccount::jobs_in(client::text_in(reply))) {
    if (auto complaint = account_.check_visible(job, asked_at)) throw World::Violation(*complaint);
    world_.counters().add("queues: jobs that reached a worker");
  }
}

}  // namespace holdfast::sim
