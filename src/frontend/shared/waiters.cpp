#include "frontend/shared/waiters.hpp"

#include <algorithm>
#include <ranges>

#include "base/check.hpp"
#include "kv/store/content.hpp"

namespace holdfast::frontend {

namespace {

// If a key gets more elements at once, later clients may overtake those at other nodes.
constexpr std::size_t kPlacesToldMax = 16;

bool is_contested(const kv::Awaited& awaited) {
  return awaited.type != kv::Type::kStream || awaited.group;
}

}  // namespace

void Waiters::add(std::uint64_t client, std::uint64_t place, std::vector<kv::Awaited> awaited,
                  Instant deadline) {
  // A place that another shard has given may be taken here.
  const auto is_taken_for = [&](const kv::Awaited& key) {
    const auto queue = queues_.find(key);
    return queue != queues_.end() &&
           (queue->second.idle.contains(place) || queue->second.trying.contains(place));
  };
  while (std::ranges::any_of(awaited, is_taken_for)) ++place;
  last_place_ = std::max(last_place_, place);
  const auto [at, is_new] = waiters_.try_emplace(client, Waiter{place, {}, deadline});
  CHECK(is_new);
  for (kv::Awaited& key : awaited) {
    const auto [queue, is_first] = queues_.try_emplace(std::move(key));
    has_new_key_ |= is_first && is_contested(queue->first);
    if (is_first && is_contested(queue->first)) ++contested_queues_;
    queue->second.idle.emplace(place, client);
    at->second.queues.push_back(queue);
    note_change(queue);  // the key may have something already
  }
  if (awaited.empty()) without_keys_.insert(client);
  if (deadline != Instant::max()) deadlines_.emplace(deadline, client);
}

void Waiters::set_far(std::uint64_t client, bool is_far) {
  far_.erase(client);
  if (is_far && contains(client)) far_.insert(client);
}

void Waiters::wake(std::uint64_t client, bool is_early) {
  Waiter& waiter = waiters_.at(client);
  if (waiter.state == Try::kNone) begin_to_try(waiter, is_early ? Try::kEarly : Try::kDue);
}

void Waiters::found_nothing(std::uint64_t client) {
  Waiter& waiter = waiters_.at(client);
  if (waiter.state == Try::kNone) return;
  stop_trying(waiter);
  for (const auto queue : waiter.queues) queue->second.idle.emplace(waiter.place, client);
}

void Waiters::remove(std::uint64_t client) {
  const auto at = waiters_.find(client);
  if (at == waiters_.end()) return;
  Waiter& waiter = at->second;
  if (waiter.state != Try::kNone) {
    stop_trying(waiter);
  } else {
    for (const auto queue : waiter.queues) {
      queue->second.idle.erase(waiter.place);
      note_change(queue);
    }
  }
  without_keys_.erase(client);
  far_.erase(client);
  deadlines_.erase({waiter.deadline, client});
  waiters_.erase(at);
}

void Waiters::key_changed(std::optional<std::string_view> key) {
  const auto [begin, end] =
      key ? queues_.equal_range(*key) : std::pair(queues_.begin(), queues_.end());
  for (auto queue = begin; queue != end; ++queue) note_change(queue);
}

void Waiters::expect(const kv::Call& write) {
  if (queues_.empty() && remote_.empty()) return;
  for_each_addition(write, [&](const Addition& addition) {
    const auto gets_it = [&](const kv::Awaited& awaited) {
      return awaited.database == addition.database && is_contested(awaited) &&
             awaited.type == addition.type.value_or(awaited.type);
    };
    const auto [begin, end] = queues_.equal_range(addition.key);
    for (auto queue = begin; queue != end; ++queue) {
      if (gets_it(queue->first)) expect(queue, addition.elements);
    }
    // Clients at two nodes that move elements in a circle would make each other try for ever.
    if (write.has(kv::flag::kBlocking)) return;
    remote_.for_each_in(addition.key, [&](const kv::Awaited& awaited) {
      if (gets_it(awaited)) announcements_[awaited] += addition.elements;
    });
  });
}

void Waiters::expect(const kv::Awaited& awaited, ExpectedElements elements) {
  if (const auto queue = queues_.find(awaited); queue != queues_.end()) expect(queue, elements);
}

void Waiters::expect(Queues::iterator queue, ExpectedElements elements) {
  queue->second.expected += elements;
  expects_elements_ = true;
  look_again(queue);
}

bool Waiters::tries_early(std::uint64_t client) const {
  const auto at = waiters_.find(client);
  return at != waiters_.end() &&
         (at->second.state == Try::kEarly || at->second.state == Try::kInDoubt);
}

std::vector<std::uint64_t> Waiters::take_expired(Instant now) {
  std::vector<std::uint64_t> expired;
  while (next_deadline() <= now)
    expired.push_back(deadlines_.extract(deadlines_.begin()).value().second);
  return expired;
}

bool Waiters::has_idle(const std::vector<kv::Awaited>& awaited) const {
  return std::ranges::any_of(awaited, [&](const kv::Awaited& key) {
    const auto queue = queues_.find(key);
    return (queue != queues_.end() && !queue->second.idle.empty()) || remote_.wait_for(key);
  });
}

bool Waiters::has_any(const std::vector<kv::Awaited>& awaited) const {
  return std::ranges::any_of(awaited, [&](const kv::Awaited& key) {
    const auto queue = queues_.find(key);
    return queue != queues_.end() && !(queue->second.idle.empty() && queue->second.trying.empty());
  });
}

bool Waiters::has_takers(std::string_view key) const {
  const auto [begin, end] = queues_.equal_range(key);
  return std::any_of(begin, end, [](const auto& queue) { return is_contested(queue.first); });
}

bool Waiters::is_in_doubt(std::string_view key) const {
  const auto [begin, end] = queues_.equal_range(key);
  return std::any_of(begin, end, [](const auto& queue) { return queue.second.in_doubt > 0; });
}

bool Waiters::wakes_reader(std::optional<std::string_view> key,
                           const kv::StateMachine& machine) const {
  const auto [begin, end] =
      key ? queues_.equal_range(*key) : std::pair(queues_.begin(), queues_.end());
  return std::any_of(begin, end, [&](const auto& queue) {
    return !is_contested(queue.first) && !queue.second.idle.empty() &&
           machine.available(queue.first) > 0;
  });
}

std::vector<std::uint64_t> Waiters::clients() const {
  auto clients = waiters_ | std::views::keys | std::ranges::to<std::vector>();
  std::ranges::sort(clients, {}, [&](std::uint64_t client) { return waiters_.at(client).place; });
  return clients;
}

// All queues of a key are next to each other.
Waiters::KeyCounts Waiters::count_keys() const {
  KeyCounts counts;
  const auto count = [](const kv::Awaited& key, const kv::Awaited*& last, std::size_t& keys) {
    if (last == nullptr || last->key != key.key || last->database != key.database) ++keys;
    last = &key;
  };
  const kv::Awaited* last = nullptr;
  const kv::Awaited* last_of_group = nullptr;
  for (const auto& [awaited, queue] : queues_) {
    if (queue.idle.empty() && queue.trying.empty()) continue;
    count(awaited, last, counts.all);
    if (awaited.group) count(awaited, last_of_group, counts.of_groups);
  }
  return counts;
}

void Waiters::set_remote(NodeId node, const kv::Awaited& awaited, RemoteWaiters::Places places) {
  for (const std::uint64_t place : places) last_place_ = std::max(last_place_, place);
  if (remote_.set(node, awaited, std::move(places))) look_again(awaited);
}

void Waiters::forget_remote(NodeId node) {
  for (const kv::Awaited& awaited : remote_.awaited_at(node)) set_remote(node, awaited, {});
}

std::set<kv::Awaited> Waiters::contested_keys() const {
  return queues_ | std::views::keys | std::views::filter(is_contested) |
         std::ranges::to<std::set>();
}

std::set<kv::Awaited> Waiters::take_news() {
  has_new_key_ = false;
  return std::exchange(news_, {});
}

RemoteWaiters::Places Waiters::first_places(const kv::Awaited& awaited) const {
  const auto found = queues_.find(awaited);
  if (found == queues_.end()) return {};
  const Queue& queue = found->second;
  RemoteWaiters::Places places;
  places.append_range(queue.trying | std::views::take(kPlacesToldMax));
  places.append_range(queue.idle | std::views::keys | std::views::take(kPlacesToldMax));
  std::ranges::sort(places);
  places.resize(std::min(places.size(), kPlacesToldMax));
  return places;
}

// The places are told again after each change of the key, since a peer may have forgotten them.
void Waiters::note_change(Queues::iterator queue) {
  if (is_contested(queue->first)) news_.insert(queue->first);
  look_again(queue);
}

void Waiters::look_again(const kv::Awaited& awaited) {
  if (const auto queue = queues_.find(awaited); queue != queues_.end()) look_again(queue);
}

void Waiters::look_again(Queues::iterator queue) {
  if (!std::exchange(queue->second.is_changed, true)) changed_.push_back(queue);
}

void Waiters::choose(Instant now, Queues::iterator at, std::uint64_t available,
                     std::vector<std::uint64_t>& ready) {
  Queue& queue = at->second;
  queue.is_changed = false;
  const auto has_next = [&] { return queue.trying.size() < available && !queue.idle.empty(); };
  while (has_next() && queue.trying.size() + remote_ahead(at) < available) {
    ready.push_back(begin_to_try(queue, Try::kDue));
  }
  choose_early(at, ready);
  remote_.set_yielding(now, at->first, has_next());
  if (!queue.idle.empty() || !queue.trying.empty()) return;
  if (is_contested(at->first)) --contested_queues_;
  queues_.erase(at);
}

// The tries that begin here follow each other in the log, so they keep their order even if there
// are too many. Those of other nodes come later, so only likely elements are shared with them.
void Waiters::choose_early(Queues::iterator at, std::vector<std::uint64_t>& ready) {
  Queue& queue = at->second;
  const auto [likely, possible] = std::exchange(queue.expected, {});
  if (queue.in_doubt > 0) return;
  for (std::uint64_t begun = 0; begun < likely + possible && !queue.idle.empty(); ++begun) {
    const std::size_t ahead = remote_ahead(at);
    const bool is_likely = begun + ahead < likely;
    if (!is_likely && ahead > 0) return;
    ready.push_back(begin_to_try(queue, is_likely ? Try::kEarly : Try::kInDoubt));
  }
}

std::size_t Waiters::remote_ahead(Queues::iterator queue) const {
  return remote_.ahead_of(queue->first, queue->second.idle.begin()->first);
}

std::uint64_t Waiters::begin_to_try(Queue& first_of, Try state) {
  const std::uint64_t client = first_of.idle.begin()->second;
  begin_to_try(waiters_.at(client), state);
  return client;
}

void Waiters::begin_to_try(Waiter& waiter, Try state) {
  waiter.state = state;
  if (state == Try::kDue) ++due_tries_;
  for (const auto queue : waiter.queues) {
    queue->second.idle.erase(waiter.place);
    queue->second.trying.insert(waiter.place);
    if (state == Try::kInDoubt) ++queue->second.in_doubt;
  }
}

void Waiters::stop_trying(Waiter& waiter) {
  const Try state = std::exchange(waiter.state, Try::kNone);
  if (state == Try::kDue) --due_tries_;
  for (const auto queue : waiter.queues) {
    queue->second.trying.erase(waiter.place);
    if (state == Try::kInDoubt) --queue->second.in_doubt;
    note_change(queue);
  }
}

}  // namespace holdfast::frontend
