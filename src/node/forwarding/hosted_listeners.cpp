#include "node/forwarding/hosted_listeners.hpp"

#include "base/prefixes.hpp"
#include "kv/core/glob.hpp"
#include "kv/request/command_table.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::node {
namespace {

void add_keys_of(const kv::Call& call, kv::KeyNames& keys) {
  if (call.has(kv::flag::kTransaction)) {
    const auto transaction = kv::parse_transaction(call.args).value_or(kv::Transaction());
    for (const kv::Args words : transaction.commands)
      add_keys_of(kv::parse_logged_call(words), keys);
  } else if (call.is_valid()) {
    kv::for_each_key(call.row->keys, call.args,
                     [&](std::size_t at) { keys.emplace(call.args[at]); });
  }
}

// A far client's id is the id of its stream plus a number. Returns that number, or zero if the
// client does not belong to `stream`.
std::uint64_t number_in(std::uint64_t stream, std::uint64_t client) {
  return Downstream::id_of(client) == stream ? Downstream::number_of(client) : 0;
}

}  // namespace

HostedListeners::HostedListeners(Context& node, Downstreams& streams,
                                 frontend::Subscriptions& subscriptions)
    : node_(node), streams_(streams), subscriptions_(subscriptions) {
  const kv::StateMachine& machine = node.replica.machine();
  if (machine.shards().is_sharded()) backlog_.begin_after(machine.applied_index());
}

// Registers the subscriptions of a new stream, and replays from the backlog the messages that the
// peer has missed since its previous stream.
//
// On a peer's first stream, a matching message in the backlog may be older or newer than the
// subscription. So a gap is reported instead of the message, which disconnects the subscribers.
void HostedListeners::attach(std::uint64_t stream, const forwarded::Attach& attach) {
  Downstream& downstream = streams_.at(stream);
  for (const auto& subscription : attach.subscriptions) change(stream, subscription);
  change(stream, attach.prefixes);
  if (attach.subscriptions.empty()) return;
  if (!backlog_.has_all_after(attach.received))
    return downstream.add(forwarded::Gap::kMessagesMissed);
  for (const auto& [message, added_at] : backlog_.all()) {
    if (message.at <= attach.received || !streams_for(message).contains(stream)) continue;
    if (!attach.received.entry) return downstream.add(forwarded::Gap::kMessagesMissed);
    downstream.add_if_new(message);
  }
}

void HostedListeners::detach(std::uint64_t stream) {
  const Listeners& listeners = listeners_[stream];
  for (const std::uint64_t client : listeners.subscribers) subscriptions_.remove_client(client);
  tracking_.stop(stream, listeners.mode);
  listeners_.erase(stream);
}

void HostedListeners::change(std::uint64_t stream, const forwarded::SubscriptionChange& change) {
  using enum frontend::Subscriptions::Kind;
  if (change.kind > kShardChannel) return;
  const std::uint64_t client = stream + Downstream::number_of(change.client);
  if (change.names.empty()) subscriptions_.remove_client(client);
  for (const std::string_view name : change.names) {
    if (!change.adds) {
      subscriptions_.remove(client, change.kind, name);
    } else if (change.kind != kPattern || name.size() <= kv::Glob::kBytesMax) {
      subscriptions_.add(client, change.kind, name);
    }
  }
  std::set<std::uint64_t>& subscribers = listeners_[stream].subscribers;
  subscribers.insert(client);
  if (!subscriptions_.has_client(client)) subscribers.erase(client);
}

void HostedListeners::change(std::uint64_t stream, const forwarded::Prefixes& prefixes) {
  frontend::TrackingMode& mode = listeners_[stream].mode;
  tracking_.remove_prefixes(stream, mode);
  mode.prefixes = std::set(prefixes.all.begin(), prefixes.all.end());
  if (!mode.prefixes.empty()) tracking_.start(stream, mode);
}

void HostedListeners::remember_keys(const replica::Completion& completion) {
  kv::KeyNames keys = completion.keys_read;
  const auto words = kv::decoded_command(completion.timings.command.view());
  if (!words.empty()) add_keys_of(kv::parse_logged_call(words), keys);
  for (const std::string& key : keys)
    tracking_.remember(Downstream::id_of(completion.key.client), key);
}

std::set<std::uint64_t> HostedListeners::streams_for(const forwarded::Published& message) const {
  std::set<std::uint64_t> streams;
  subscriptions_.for_each_receiver(message.channel, message.is_sharded,
                                   [&](std::uint64_t client, const std::string* /*pattern*/) {
                                     if (frontend::is_far_client(client))
                                       streams.insert(Downstream::id_of(client));
                                   });
  return streams;
}

void HostedListeners::note(const replica::Notice::Published& message) {
  const forwarded::Published& kept = backlog_.add(node_.now(), message);
  if (streams_.empty()) return;
  for (const std::uint64_t stream : streams_for(kept)) {
    forwarded::Published copy = kept;
    copy.client = number_in(stream, message.client);
    copy.position = message.position;
    streams_.at(stream).add_if_new(std::move(copy));
  }
}

void HostedListeners::note(const replica::Notice::Changed& change) {
  if (!has_caches()) return;
  frontend::Tracking::Clients told =
      change.key ? tracking_.take_readers(*change.key) : tracking_.clients();
  if (change.key) {
    // Keep tracking the key for the node whose client wrote it. With NOLOOP, that client gets no
    // invalidation for its own write, so it still has the key in its cache.
    const std::uint64_t writer = Downstream::id_of(change.client);
    if (told.contains(writer)) tracking_.remember(writer, *change.key);
    for_each_prefix_of(*change.key, tracking_.prefixes(), [&](const auto& prefix) {
      told.insert(prefix.second.begin(), prefix.second.end());
      return true;
    });
  } else {
    tracking_.forget_keys();
  }
  for (const std::uint64_t stream : told)
    send_to(streams_, stream, forwarded::Changed{change.key, number_in(stream, change.client)});
}

forwarded::Position HostedListeners::position() const {
  return std::max(backlog_.last(),
                  forwarded::Position::after(node_.replica.machine().applied_index()));
}

void HostedListeners::end_turn(Instant now) {
  constexpr std::uint64_t kBacklogBytesMax = 16 << 20, kBacklogDivisor = 64;
  const Options& options = node_.options;
  backlog_.trim(now, options.maxmemory == 0
                         ? kBacklogBytesMax
                         : std::min(kBacklogBytesMax, options.maxmemory / kBacklogDivisor));
  while (has_caches() &&
         tracking_.is_too_large(options.tracking_keys_max, options.memory_limit_in_force()))
    note(replica::Notice::Changed{tracking_.next_victim()});
  tracking_.free_forgotten();
}

}  // namespace holdfast::node
