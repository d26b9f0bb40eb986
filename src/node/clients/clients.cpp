#include "node/clients/clients.hpp"

#include "base/prefixes.hpp"
#include "frontend/core/client_ids.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/shared/readable_keys.hpp"
#include "resp/errors.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <utility>

namespace holdfast::node {

namespace {

// Redis answers with the same first words.
constexpr std::string_view kProtected =
    "DENIED Holdfast is running in protected mode because protected mode is enabled and no "
    "password is set. In this mode connections are only accepted from the loopback interface. If "
    "you want to connect from other machines, restart the server with one of these: "
    "1) --password-file FILE, and send the password with AUTH. "
    "2) --tls-auth-clients yes, and give each client a certificate that names its user. "
    "3) --protected-mode no, if nobody else can reach this port.";

// Places above --max-clients for operators; see Clients::accept().
constexpr std::size_t kReservedPlaces = 3;
constexpr Duration kIdleCheckInterval = std::chrono::seconds(1);

}  // namespace

Client* Clients::accept(Instant now, std::string address, ClientStream& stream,
                        const std::optional<std::string>& certificate_name) {
  ++accepted_;
  do {
    last_id_ = frontend::next_client_id(last_id_, services_, settings_);
  } while (clients_.contains(last_id_));
  const bool is_local = frontend::is_of_this_machine(address);
  auto client = std::make_unique<Client>(last_id_, std::move(address), settings_, services_, stream,
                                         *this, now);
  client->connection_.set_local_address(stream.local_address());
  if (certificate_name) client->connection_.log_in(*certificate_name);
  const bool is_stranger = !client->state().authenticated;
  if (client->connection_.is_denied()) {
    services_.audit.record({.event = kv::AuditEvent::kLogin,
                            .outcome = kv::AuditOutcome::kDenied,
                            .address = client->state().address,
                            .via = "protected-mode"});
    refuse(stream, kProtected);
    return nullptr;
  }
  if (is_full(settings_.max_clients) && !make_room()) {
    if (!is_local || is_full(settings_.max_clients + kReservedPlaces)) {
      ++refused_;
      refuse(stream, resp::error_text(resp::ErrorCode::kTooManyClients));
      return nullptr;
    }
    client->connection_.serve_operator_only();
  }
  ++open_;
  if (is_stranger) strangers_.insert(last_id_);
  return clients_.emplace(last_id_, std::move(client)).first->second.get();
}

// A closed connection frees its place at once, unless very many are waiting for their writes.
bool Clients::is_full(std::size_t places) const {
  constexpr std::size_t kLingeringMax = 10'000;
  return open_ >= places || clients_.size() - closed_.size() >= places + kLingeringMax;
}

void Clients::refuse(ClientStream& stream, std::string_view error) {
  stream.send("-" + std::string(error) + "\r\n") ? stream.end() : stream.abort();
}

Instant Clients::next_idle_check() const {
  const bool may_be_idle = !strangers_.empty() || settings_.idle_time_max > Duration();
  return may_be_idle && !clients_.empty() ? idle_check_at_ : Instant::max();
}

void Clients::close_idle(Instant now) {
  if (now < next_idle_check()) return;
  idle_check_at_ = now + kIdleCheckInterval;
  for (const auto& client : clients_ | std::views::values) {
    if (client->is_open_ && client->connection_.idle_until() <= now) client->abort();
  }
}

void Clients::touch_stalled(Instant now) {
  if (now < stall_check_at_) return;
  stall_check_at_ = Instant::max();
  for (const auto& client : clients_ | std::views::values) {
    if (client->backlog_.patience_ends_at() != Instant::max()) client->touch();
  }
}

// Each receiver costs a system call, however many messages it gets. So after messages have gone to
// many, the next ones gather for about twice as long as those calls took.
void Clients::touch_receivers(Instant now) {
  constexpr Duration kPauseForEach = std::chrono::microseconds(15);
  constexpr Duration kPauseMax = std::chrono::milliseconds(5);
  if (receivers_.empty() || (now < messages_due_at_ && !is_congested())) return;
  const auto others = static_cast<std::int64_t>(receivers_.size() - 1);
  messages_due_at_ = now + std::min<Duration>(others * kPauseForEach, kPauseMax);
  for (const std::uint64_t id : receivers_) {
    Client* client = find_open(id);
    if (client == nullptr) continue;
    client->has_messages_ = false;
    client->touch();
  }
  receivers_.clear();
}

void Clients::limit_memory(Instant now) {
  if (!services_.shared.subscriptions.empty())
    buffers_.lend_to_subscriptions(frontend::loan_for_subscriptions(settings_, services_));
  while (const auto victim = buffers_.take_victim(now)) {
    Client& client = *clients_.at(*victim);
    std::string reason =
        "all clients together took more memory than --maxmemory-clients, and it took " +
        std::to_string(client.connection_.memory().total) + " bytes";
    if (!client.backlog_.empty()) {
      reason += client.is_sending_ ? ". It kept sending requests without reading the replies"
                                   : ". It kept sending requests behind one that waits";
    } else if (client.is_sending_) {
      reason += ". It did not read them in time";
    }
    services_.audit.report_closed_client(client.state().address, reason);
    ++services_.shared.statistics.counts.evicted_clients;
    client.connection_.drop_output();
    client.abort();
  }
}

// To copy a short message is cheaper than to send it as a piece of its own.
frontend::Push::Bytes Clients::maybe_share(const std::string& message) {
  constexpr std::size_t kLongBytes = 16 << 10, kShortBytes = 256;
  const bool pays =
      message.size() >= kLongBytes || (message.size() > kShortBytes && is_congested());
  return pays ? buffers_.share(message) : nullptr;
}

// The allocator's rounding adds up to a quarter.
std::size_t Clients::memory() const {
  constexpr std::size_t kConnectionBytes = 4 << 10;
  return buffers_.bytes() / 4 * 5 + spare_bytes_ + kConnectionBytes * clients_.size();
}

// Without this, a stranger could keep all other clients out by opening connections.
bool Clients::make_room() {
  while (!strangers_.empty()) {
    Client& oldest = *clients_.at(*strangers_.begin());
    strangers_.erase(strangers_.begin());
    if (oldest.state().authenticated) continue;
    oldest.abort();
    return true;
  }
  return false;
}

void Clients::complete(Instant now, replica::Completion&& completion) {
  if (is_far(completion.key.client)) return far_->complete(std::move(completion));
  Client* client = find(completion.key.client);
  if (client == nullptr) return;
  const bool has_failed =
      completion.reply.is_error() && services_.cluster.link() == frontend::Link::kCutOff;
  client->connection_.complete(now, std::move(completion));
  client->got_output(now);
  if (has_failed && client->connection_.should_leave(now, true)) client->drain();
}

Client* Clients::find(std::uint64_t id) const {
  const auto found = clients_.find(id);
  return found == clients_.end() || found->second->is_finished_ ? nullptr : found->second.get();
}

Client* Clients::find_open(std::uint64_t id) const {
  Client* client = find(id);
  return client != nullptr && client->is_open_ ? client : nullptr;
}

std::vector<std::uint64_t> Clients::flush(Instant now) {
  close_idle(now);
  touch_stalled(now);
  touch_receivers(now);
  limit_tracked_keys(now);
  services_.shared.tracking.free_forgotten();
  for (Client* client : std::exchange(touched_, {})) client->flush(now);
  limit_memory(now);
  for (const std::uint64_t id : buffers_.take_admitted(now)) clients_.at(id)->touch();
  if (closed_.empty()) return {};
  std::erase_if(touched_, [](const Client* client) { return client->is_finished_; });
  for (const std::uint64_t id : closed_) {
    clients_.at(id)->connection_.give_up_requests();
    clients_.erase(id);
  }
  return std::exchange(closed_, {});
}

void Clients::announce_move(const Address& address, std::int64_t seconds) {
  ++announcements_;
  for (const auto& client : clients_ | std::views::values) {
    if (client->has_ended_) continue;
    if (!client->messenger().announce_move(address, seconds, announcements_)) continue;
    client->is_told_to_move_ = true;
    client->touch();
  }
}

std::size_t Clients::moving() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      clients_ | std::views::values,
      [](const auto& client) { return client->is_open_ && client->is_told_to_move_; }));
}

void Clients::drain() {
  for (const auto& client : clients_ | std::views::values) client->drain();
}

void Clients::drain_others() {
  for (const auto& client : clients_ | std::views::values) {
    if (!client->is_told_to_move_) client->drain();
  }
}

void Clients::dismiss(Instant now) {
  for (const std::uint64_t id : services_.shared.tracking.clients()) {
    Client* client = find_open(id);
    if (client != nullptr && !client->is_draining_) invalidate(now, *client, {});
  }
  // A simulation must not depend on the order of the table.
  std::vector<std::uint64_t> leaving, popping;
  for (const auto& [id, client] : clients_) {
    if (client->connection_.give_up_pops(now)) popping.push_back(id);
    if (client->connection_.should_leave(now, false)) leaving.push_back(id);
  }
  std::ranges::sort(leaving);
  for (const std::uint64_t id : leaving) clients_.at(id)->drain();
  std::ranges::sort(popping);
  for (const std::uint64_t id : popping)
    end_wait(now, id, kv::Reply::error(resp::ErrorCode::kClusterDown, {"this node is cut off"}));
}

bool Clients::drain_at_rest(std::uint64_t id) {
  Client& client = *clients_.at(id);
  if (!client.connection_.is_at_rest()) return false;
  client.drain();
  return true;
}

// A client may also wait for a reply from another shard, or for a slot that is changing hands.
bool Clients::is_idle() const {
  return receivers_.empty() && (far_ == nullptr || far_->is_idle()) &&
         std::ranges::all_of(clients_ | std::views::values, [](const auto& client) {
           const frontend::Connection& connection = client->connection_;
           const bool is_answered =
               !client->is_draining_ || connection.should_close() || connection.waits_for_others();
           return !client->is_open_ ||
                  (is_answered && !client->is_sending_ && !client->is_touched_);
         });
}

void Clients::close_all() {
  for (const auto& client : clients_ | std::views::values) {
    if (client->is_open_) client->abort();
    client->connection_.give_up_requests();
  }
}

void Clients::publish(Instant now, const replica::Notice::Published& message,
                      const std::set<std::uint64_t>* only) {
  using Kind = frontend::Subscriptions::Kind;
  const std::string& channel = message.channel;
  const Kind kind = message.is_sharded ? Kind::kShardChannel : Kind::kChannel;
  const std::array<std::string_view, 3> parts{message.is_sharded ? "smessage" : "message", channel,
                                              message.text};
  const auto share = [this](const std::string& encoded) { return maybe_share(encoded); };
  frontend::Push plain(parts, share);
  // The clients of a pattern follow each other.
  const std::string* last_pattern = nullptr;
  std::array<std::string_view, 4> pattern_parts{"pmessage", "", channel, message.text};
  frontend::Push of_pattern(pattern_parts);
  const bool is_of_slot = message.is_sharded || kv::is_event_channel(channel);
  const auto deliver = [&](Client& client, const std::string* pattern) {
    const frontend::ClientState& state = client.state();
    if (state.takes_one_shard() && is_of_slot && message.shard) return;
    if (only != nullptr && !only->contains(state.id)) return;
    if (pattern != nullptr && std::exchange(last_pattern, pattern) != pattern) {
      pattern_parts[1] = *pattern;
      of_pattern = frontend::Push(pattern_parts, share);
    }
    client.messenger().push(now, pattern == nullptr ? plain : of_pattern, message.shard);
    client.got_message(now);
  };
  // The message may come from a transaction that has also changed its client's subscriptions.
  Client* publisher = find_open(message.client);
  const frontend::SubscriptionChanges* changes =
      publisher == nullptr ? nullptr : publisher->messenger().subscription_changes();
  if (changes != nullptr) {
    for (const auto* pattern : changes->matching(message.position, channel, message.is_sharded)) {
      deliver(*publisher, pattern);
    }
  }
  services_.shared.subscriptions.for_each_receiver(
      channel, message.is_sharded, [&](std::uint64_t id, const std::string* pattern) {
        Client* client = find_open(id);
        if (client == nullptr) return;
        const bool is_done = client == publisher && changes != nullptr &&
                             (pattern == nullptr ? changes->has(kind, channel)
                                                 : changes->has(Kind::kPattern, *pattern));
        if (!is_done) deliver(*client, pattern);
      });
}

bool Clients::changes_subscriptions(std::uint64_t id) const {
  Client* client = find_open(id);
  return client != nullptr && client->messenger().subscription_changes() != nullptr;
}

void Clients::invalidate(Instant now, Changes changes) {
  for (const replica::Notice::Changed& change : changes) tell_readers(now, change);
  broadcast(now, changes);
}

void Clients::tell_readers(Instant now, const replica::Notice::Changed& change) {
  if (change.key) return tell_readers(now, *change.key, change.client, change.shard);
  frontend::Tracking& tracking = services_.shared.tracking;
  for (const std::uint64_t id : tracking.clients()) {
    if (Client* client = find_open(id)) invalidate(now, *client, {});
  }
  tracking.forget_keys();
}

void Clients::tell_readers(Instant now, const std::string& key, std::uint64_t changed_by,
                           ShardId from) {
  frontend::Tracking& tracking = services_.shared.tracking;
  for (const std::uint64_t id : tracking.take_readers(key)) {
    Client* client = find_open(id);
    if (client == nullptr) continue;
    const frontend::TrackingMode& mode = client->state().tracking;
    if (!mode.is_on || mode.broadcasts) continue;
    if (mode.no_loop && id == changed_by) {
      // It may have the value that it has just written, so it must be told about the next change.
      tracking.remember(id, key);
    } else {
      invalidate(now, *client, std::array<std::string_view, 1>{key}, from);
    }
  }
}

// As in Redis, a client with BCAST gets one message for each prefix, with all keys.
void Clients::broadcast(Instant now, Changes changes) {
  const auto& prefixes = services_.shared.tracking.prefixes();
  if (prefixes.empty()) return;
  std::map<std::string_view, std::vector<const replica::Notice::Changed*>> by_prefix;
  for (const replica::Notice::Changed& change : changes) {
    if (!change.key) continue;
    for_each_prefix_of(*change.key, prefixes, [&](const auto& prefix) {
      by_prefix[prefix.first].push_back(&change);
      return true;
    });
  }
  std::vector<std::string_view> keys;
  for (const auto& [prefix, concerned] : by_prefix) {
    for (const std::uint64_t id : prefixes.find(prefix)->second) {
      Client* client = find_open(id);
      const ShardId from = concerned.front()->shard;
      if (client == nullptr || (from && client->state().takes_one_shard())) continue;
      const bool no_loop = client->state().tracking.no_loop;
      keys.clear();
      for (const auto* change : concerned) {
        const auto& [key, changed_by, shard] = *change;
        if (!no_loop || id != changed_by) keys.push_back(*key);
      }
      broadcast_to(now, *client, keys, from);
    }
  }
}

void Clients::broadcast_to(Instant now, Client& client, std::vector<std::string_view>& keys,
                           ShardId from) {
  const auto remove_unreadable = [&](const Client& reader) -> std::size_t {
    const frontend::ReadableKeys readable(services_.machine.users(), reader.state().user);
    if (readable.has_all()) return 0;
    return std::erase_if(keys, [&](std::string_view key) { return !readable.has(key); });
  };
  remove_unreadable(client);
  // The target of REDIRECT may have another user. If that user must not learn the name of a key
  // that the client may have cached, the whole cache is dropped instead.
  const Client* target = find_open(client.state().tracking.redirect);
  if (target != nullptr && remove_unreadable(*target) > 0) invalidate(now, client, {}, from);
  if (!keys.empty()) invalidate(now, client, keys, from);
}

// A client with BCAST is no longer told about the keys that its user has lost, so it must not keep
// them in its cache.
void Clients::users_changed(Instant now) {
  tell_all(now, &frontend::Connection::users_changed);
  frontend::Tracking& tracking = services_.shared.tracking;
  for (const std::uint64_t id : tracking.clients()) {
    Client* client = find_open(id);
    if (client == nullptr || !client->state().tracking.broadcasts) continue;
    const frontend::ReadableKeys readable(services_.machine.users(), client->state().user);
    if (tracking.note_key_patterns(id, readable.patterns()) && !readable.has_all())
      invalidate(now, *client, {});
  }
}

void Clients::invalidate(Instant now, Client& client, kv::Args keys, ShardId from) {
  const bool is_also_early = client.messenger().note_invalidation(from);
  const std::uint64_t redirect = client.state().tracking.redirect;
  Client* receiver = redirect == 0 ? &client : find_open(redirect);
  if (receiver == nullptr) {
    client.messenger().redirect_broke(now);
    return client.touch();
  }
  receiver->messenger().invalidate(now, keys, redirect != 0, is_also_early && redirect == 0);
  receiver->got_output(now);
}

void Clients::invalidate(Instant now, std::uint64_t id, ShardId from, kv::Args keys) {
  if (Client* client = find_open(id)) invalidate(now, *client, keys, from);
}

void Clients::tell_executors(Instant now,
                             const std::function<void(frontend::ShardEvents&)>& report) {
  for (const std::uint64_t id : clients_ | std::views::keys) tell_executor(now, id, report);
}

void Clients::limit_tracked_keys(Instant now) {
  frontend::Tracking& tracking = services_.shared.tracking;
  while (tracking.is_too_large(settings_.tracking_keys_max, settings_.memory_limit_in_force())) {
    tell_readers(now, tracking.next_victim(), 0);
  }
}

// A try of BLMOVE may add an element for further clients.
void Clients::let_waiters_try(Instant now) {
  if (services_.shared.pause) return;
  frontend::Waiters& waiters = services_.shared.waiters;
  // The owner of a key wakes the clients that wait for it at other shards.
  const auto available = [&](const kv::Awaited& awaited) {
    const kv::ShardState& shards = services_.machine.shards();
    const bool is_here =
        !shards.has_several() ||
        shards.own == (awaited.database == 0 ? shards.slots.range_of(key_slot(awaited.key)).owner
                                             : kHomeShard);
    return is_here ? services_.machine.available(awaited) : 0;
  };
  do {
    for (const std::uint64_t id : waiters.take_ready(now, available)) {
      if (is_far(id)) far_->wake(id);
      Client* client = find_open(id);
      if (client != nullptr && client->connection_.try_again(now)) client->touch();
    }
  } while (waiters.expects_elements());
}

bool Clients::end_wait(Instant now, std::uint64_t id, const kv::Reply& reply) {
  if (is_far(id)) far_->end_wait(id);
  Client* client = find_open(id);
  if (client == nullptr || !client->connection_.end_wait(now, reply)) return false;
  client->touch();
  return true;
}

void Clients::tell(Instant now, std::uint64_t id, void (frontend::Connection::*event)(Instant)) {
  Client* client = find(id);
  if (client == nullptr) return;
  (client->connection_.*event)(now);
  client->touch();
}

void Clients::tell_all(Instant now, void (frontend::Connection::*event)(Instant)) {
  for (const std::uint64_t id : clients_ | std::views::keys) tell(now, id, event);
}

std::size_t Clients::close_subscribers() {
  const frontend::Subscriptions& subscriptions = services_.shared.subscriptions;
  const auto listens = [&](const frontend::ClientState& client, const frontend::ConnectionLoad&) {
    return subscriptions.has_client(client.id) || subscriptions.is_pending(client.id);
  };
  return kill({.conditions = {listens}});
}

void Clients::close_listeners() {
  close_subscribers();
  const auto waits = [](const frontend::ClientState& client, const frontend::ConnectionLoad& load) {
    return load.is_waiting || client.tracking.is_on;
  };
  kill({.conditions = {waits}});
}

void Clients::send_away(Instant now,
                        const std::function<std::optional<kv::Reply>(std::string_view)>& moved) {
  const frontend::Waiters& waiters = services_.shared.waiters;
  for (const std::uint64_t id : waiters.clients()) {
    const kv::Awaited* awaited = waiters.contains(id) ? waiters.first_key_of(id) : nullptr;
    if (awaited == nullptr || awaited->database != 0) continue;
    if (const auto reply = moved(awaited->key)) end_wait(now, id, *reply);
  }
  std::vector<std::pair<std::uint64_t, std::string>> leaving;
  for (const auto& [channel, topic] :
       services_.shared.subscriptions.topics(frontend::Subscriptions::Kind::kShardChannel)) {
    if (!moved(channel)) continue;
    for (const std::uint64_t id : topic.clients) leaving.emplace_back(id, channel);
  }
  for (const auto& [id, channel] : leaving) {
    Client* client = find_open(id);
    if (client == nullptr || !client->state().takes_one_shard()) continue;
    client->messenger().leave_shard_channel(now, channel);
    client->touch();
  }
}

void Clients::notify_monitors(const std::string& line) {
  for (const std::uint64_t id : services_.shared.statistics.monitors) {
    Client* client = find_open(id);
    if (client != nullptr && client->messenger().send_monitor_line(line)) client->touch();
  }
}

void Clients::for_each(const Visit& visit) const {
  for (const auto& client : clients_ | std::views::values) {
    const frontend::Connection& connection = client->connection_;
    if (client->is_open_) visit(connection.state(), connection.load());
  }
}

std::string Clients::list(Instant now, const frontend::ClientFilter& filter) const {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, client] : clients_) {
    if (client->is_open_ && client->matches(filter)) ids.push_back(id);
  }
  std::ranges::sort(ids);
  std::string text;
  for (const std::uint64_t id : ids) {
    const frontend::Connection& connection = clients_.at(id)->connection_;
    text += frontend::describe_with_totals(connection.state(), connection.load(), now) + "\n";
  }
  return text;
}

std::size_t Clients::kill(const frontend::ClientFilter& filter) {
  std::size_t killed = 0;
  for (const auto& [id, client] : clients_) {
    if (!client->is_open_ || !client->matches(filter)) continue;
    // The connection is closed at the end of the turn, because it may be the one that sent this
    // CLIENT KILL and still waits for its reply.
    client->is_killed_ = true;
    client->touch();
    ++killed;
  }
  return killed;
}

}  // namespace holdfast::node
