#include "frontend/shared/remote_waiters.hpp"

#include <algorithm>

#include "base/patience.hpp"

namespace holdfast::frontend {

bool RemoteWaiters::set(NodeId node, const kv::Awaited& awaited, Places places) {
  Key& key = keys_[awaited];
  Places& known = key.places[node];
  const bool has_changed = known != places;
  // The remote node's first waiter has left the queue, which shows that the node is responsive. So
  // stop the timer (kPatience) after which this key's remote waiters would be forgotten.
  if (!known.empty() && (places.empty() || places.front() > known.front())) {
    set_yielding({}, awaited, false);
  }
  known = std::move(places);
  if (known.empty()) key.places.erase(node);
  if (key.places.empty()) keys_.erase(awaited);
  return has_changed;
}

std::vector<kv::Awaited> RemoteWaiters::awaited_at(NodeId node) const {
  std::vector<kv::Awaited> found;
  for (const auto& [awaited, key] : keys_) {
    if (key.places.contains(node)) found.push_back(awaited);
  }
  return found;
}

std::size_t RemoteWaiters::ahead_of(const kv::Awaited& awaited, std::uint64_t place) const {
  const auto key = keys_.find(awaited);
  if (key == keys_.end()) return 0;
  std::ptrdiff_t count = 0;
  for (const auto& [node, places] : key->second.places) {
    count += std::ranges::count_if(places, [&](std::uint64_t other) { return other < place; });
  }
  return static_cast<std::size_t>(count);
}

void RemoteWaiters::set_yielding(Instant now, const kv::Awaited& awaited, bool is_yielding) {
  const auto key = keys_.find(awaited);
  if (key == keys_.end()) return;
  Instant& deadline = key->second.deadline;
  if (is_yielding == (deadline != Instant::max())) return;
  if (is_yielding) {
    deadline = now + stretched(kPatience);
    deadlines_.emplace(deadline, awaited);
  } else {
    deadlines_.erase({std::exchange(deadline, Instant::max()), awaited});
  }
}

std::vector<kv::Awaited> RemoteWaiters::take_overdue(Instant now) {
  std::vector<kv::Awaited> overdue;
  while (next_deadline() <= now) {
    overdue.push_back(std::move(deadlines_.extract(deadlines_.begin()).value().second));
    keys_.erase(overdue.back());
  }
  return overdue;
}

}  // namespace holdfast::frontend
