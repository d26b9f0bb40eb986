#include "frontend/shared/subscriptions.hpp"

#include <algorithm>

namespace holdfast::frontend {

namespace {

std::size_t bytes_for(std::string_view name) {
  constexpr std::size_t kOverhead = 128;
  return kOverhead + name.size();
}

// A pattern is compiled and indexed twice, here and in kv::Subscribers.
std::size_t bytes_for_topic(Subscriptions::Kind kind, std::string_view name) {
  constexpr std::size_t kOverhead = 384;
  const std::size_t bytes = kOverhead + name.size();
  if (kind != Subscriptions::Kind::kPattern) return bytes;
  return bytes + 2 * (kv::Glob::memory_for(name.size()) + 5 * name.size());
}

}  // namespace

void Subscriptions::add(std::uint64_t client, Kind kind, std::string_view name) {
  const auto at = static_cast<std::size_t>(kind);
  if (is_far_client(client) && !has_client(client)) ++far_clients_;
  Client& subscriber = clients_[client];
  if (!subscriber.names[at].emplace(name).second) return;
  subscriber.bytes += bytes_for(name);
  bytes_ += bytes_for(name);
  const auto [topic, is_new] = topics_[at].try_emplace(std::string(name));
  if (is_new && kind == Kind::kPattern) patterns_.add(name);
  count_topic(kind, *topic, -1);
  topic->second.clients.insert(client);
  count_topic(kind, *topic, 1);
  note_change(kind, name, topic->second.clients.size() - 1, topic->second.clients.size());
}

void Subscriptions::count_topic(Kind kind, const Topics::value_type& topic, int sign) {
  if (topic.second.clients.empty()) return;
  const std::size_t bytes = static_cast<std::size_t>(sign) * bytes_for_topic(kind, topic.first);
  clients_.at(*topic.second.clients.begin()).bytes += bytes;
  bytes_ += bytes;
}

bool Subscriptions::has_room_for(Kind kind, kv::Args names, std::size_t bytes_max) const {
  std::size_t bytes = 0;
  for (const std::string_view name : names) bytes += bytes_for(name) + bytes_for_topic(kind, name);
  return bytes_max == 0 || std::max(bytes, bytes_) <= bytes_max;
}

void Subscriptions::note_change(Kind kind, std::string_view name, std::size_t before,
                                std::size_t after) {
  digest_ += kv::Subscribers::digest_of(kind, name, after) -
             kv::Subscribers::digest_of(kind, name, before);
  changes_.emplace(kind, name);
}

std::size_t Subscriptions::count(Kind kind, std::string_view name) const {
  const auto topic = topics(kind).find(name);
  return topic == topics(kind).end() ? 0 : topic->second.clients.size();
}

void Subscriptions::remove(std::uint64_t client, Kind kind, std::string_view name) {
  const auto at = static_cast<std::size_t>(kind);
  const auto topic = topics_[at].find(name);
  if (topic == topics_[at].end() || !topic->second.clients.contains(client)) return;
  count_topic(kind, *topic, -1);
  topic->second.clients.erase(client);
  count_topic(kind, *topic, 1);
  note_change(kind, name, topic->second.clients.size() + 1, topic->second.clients.size());
  if (topic->second.clients.empty()) {
    if (kind == Kind::kPattern) patterns_.remove(name);
    topics_[at].erase(topic);
  }
  const auto found = clients_.find(client);
  auto& [names, bytes] = found->second;
  bytes -= bytes_for(name);
  bytes_ -= bytes_for(name);
  names[at].erase(names[at].find(name));
  if (!std::ranges::all_of(names, &Names::empty)) return;
  clients_.erase(found);
  if (is_far_client(client)) --far_clients_;
}

void Subscriptions::set_pending(std::uint64_t client, bool is_pending) {
  if (is_pending) {
    pending_.insert(client);
  } else {
    pending_.erase(client);
  }
}

bool Subscriptions::has(std::uint64_t client, Kind kind, std::string_view name) const {
  const auto topic = topics(kind).find(name);
  return topic != topics(kind).end() && topic->second.clients.contains(client);
}

void Subscriptions::remove_client(std::uint64_t client) {
  pending_.erase(client);
  for (const Kind kind : {Kind::kChannel, Kind::kPattern, Kind::kShardChannel}) {
    for (const std::string& name : names_of(client, kind)) remove(client, kind, name);
  }
}

Subscriptions::Counts Subscriptions::counts_of(std::uint64_t client) const {
  Counts counts{};
  if (const auto found = clients_.find(client); found != clients_.end()) {
    std::ranges::transform(found->second.names, counts.begin(), &Names::size);
  }
  return counts;
}

Subscriptions::Names Subscriptions::names_of(std::uint64_t client, Kind kind) const {
  const auto found = clients_.find(client);
  return found == clients_.end() ? Names() : found->second.names[static_cast<std::size_t>(kind)];
}

std::size_t Subscriptions::bytes_of(std::uint64_t client) const {
  const auto found = clients_.find(client);
  return found == clients_.end() ? 0 : found->second.bytes;
}

}  // namespace holdfast::frontend
