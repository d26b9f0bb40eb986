#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/clients/client.hpp"
#include "node/clients/far_clients.hpp"
#include "replica/core/types.hpp"

namespace holdfast::node {

// All clients of a node. flush() sends their replies at the end of each turn.
class Clients final : public frontend::ConnectedClients {
 public:
  // REQUIRES: the settings and the services outlive this object.
  Clients(const frontend::Settings& settings, frontend::NodeServices& services)
      : settings_(settings), services_(services) {}

  // If there are `max_clients` already, closes the oldest connection that has not authenticated. If
  // all have, or if Settings::protected_mode excludes the client, returns null: the client gets an
  // error, and its stream is closed. Some further places are kept for operators on this machine;
  // see Connection::serve_operator_only(). `certificate_name` is that of Connection::log_in().
  // REQUIRES: the stream lives until it is closed by either side.
  Client* accept(Instant now, std::string address, ClientStream& stream,
                 const std::optional<std::string>& certificate_name = {});
  // REQUIRES: they outlive all further calls.
  void set_far_clients(FarClients& far) { far_ = &far; }
  FarClients* far_clients() const { return far_; }
  const frontend::Settings& settings() const { return settings_; }
  frontend::NodeServices& services() const { return services_; }
  std::uint64_t last_id() const { return last_id_; }

  // Passes the reply to its client, if that still exists.
  void complete(Instant now, replica::Completion&& completion);
  // Sends the replies, resumes reading from clients whose replies were sent, and closes finished
  // connections. Returns the numbers of the clients that were closed since the last call.
  std::vector<std::uint64_t> flush(Instant now);
  // When flush() must be called to send messages, or to look after idle or stalled connections;
  // Instant::max() if there are none.
  Instant next_deadline() const {
    return std::min({next_idle_check(), stall_check_at_, buffers_.next_deadline(),
                     receivers_.empty() ? Instant::max() : messages_due_at_});
  }
  // Whether another turn must run at once, even without a new event.
  bool has_work() const { return !touched_.empty() || services_.shared.tracking.has_forgotten(); }
  // An estimate of the memory of all connections, in bytes.
  std::size_t memory() const;
  // Whether further replies and messages must wait until the clients have read; see BufferLimit.
  bool is_congested() const { return buffers_.is_congested(); }

  // Asks the clients that support it to reconnect to `address` within `seconds`.
  void announce_move(const Address& address, std::int64_t seconds);
  // How many clients were asked to move and are still connected.
  std::size_t moving() const;
  // Answers the requests that have arrived by now, reads no further ones, and then closes the
  // connections. drain_others() leaves out the clients that were asked to move.
  void drain();
  void drain_others();
  // For a node that is cut off: tells all caches to drop everything, and drains the clients that
  // should go elsewhere; see frontend::Connection::should_leave().
  void dismiss(Instant now);
  // Drains this client if frontend::Connection::is_at_rest(), and otherwise returns false.
  // REQUIRES: the client is connected.
  bool drain_at_rest(std::uint64_t id);
  // Whether all replies that are ready have been sent.
  bool is_idle() const;
  void close_all();

  // Sends a message of a channel to those that have subscribed to it.
  // With `only`, it is just for the clients with these ids.
  void publish(Instant now, const replica::Notice::Published& message,
               const std::set<std::uint64_t>* only = nullptr);
  // Whether the client's last transaction has changed its subscriptions.
  bool changes_subscriptions(std::uint64_t id) const;
  // Tells the clients that may have these keys in their caches that they have changed.
  using Changes = std::span<const replica::Notice::Changed>;
  void invalidate(Instant now, Changes changes);
  // These are its two halves: for the clients that have read a key, and for those with BCAST.
  void tell_readers(Instant now, const replica::Notice::Changed& change);
  void broadcast(Instant now, Changes changes);
  // Tells the connections that ACL users have changed.
  void users_changed(Instant now);
  void invalidate(Instant now, std::uint64_t id, ShardId from,
                  kv::Args keys);  // no keys: all of them
  // See frontend::Connection. These do nothing if the client is gone.
  void tell_executor(Instant now, std::uint64_t id, const auto& report) {
    Client* client = find(id);
    if (client == nullptr) return;
    client->connection_.tell_executor(now, report);
    client->got_output(now);
  }
  // These report an event, such as Connection::wake(), to one connection or to all.
  void tell(Instant now, std::uint64_t id, void (frontend::Connection::*event)(Instant));
  void tell_all(Instant now, void (frontend::Connection::*event)(Instant));
  void tell_executors(Instant now, const std::function<void(frontend::ShardEvents&)>& report);
  // Closes the connections of those that have subscribed to a channel, or whose pending transaction
  // may have, at the end of the turn. Returns how many there are.
  std::size_t close_subscribers();
  // Also closes those of blocked clients and clients with tracking. They all send no request that
  // could be refused, so they would wait for ever at a node that has stopped serving.
  void close_listeners();
  // Ends the waits and the subscriptions that concern a slot of another shard. `moved` returns the
  // reply for a key of database 0, or nullopt if the key stays.
  void send_away(Instant now,
                 const std::function<std::optional<kv::Reply>(std::string_view)>& moved);
  // REQUIRES: the client exists; it may be closed.
  const frontend::ClientState& state_of(std::uint64_t id) const {
    return clients_.at(id)->connection_.state();
  }

  bool has_client(std::uint64_t id) const override {
    return is_far(id) ? far_->has_client(id) : find(id) != nullptr;
  }
  void for_each(const Visit& visit) const override;
  void notify_monitors(const std::string& line) override;
  std::string list(Instant now, const frontend::ClientFilter& filter) const override;
  std::size_t kill(const frontend::ClientFilter& filter) override;
  bool end_wait(Instant now, std::uint64_t id, const kv::Reply& reply) override;
  void let_waiters_try(Instant now) override;

  // Connections since the start: all, and those that were refused because of `max_clients`.
  std::uint64_t accepted() const { return accepted_; }
  std::uint64_t refused() const { return refused_; }

 private:
  friend class Client;

  // Tells a new client why it can't connect.
  void refuse(ClientStream& stream, std::string_view error);
  bool is_full(std::size_t places) const;
  bool make_room();
  Instant next_idle_check() const;
  void close_idle(Instant now);
  void touch_stalled(Instant now);
  void touch_receivers(Instant now);
  void limit_memory(Instant now);
  frontend::Push::Bytes maybe_share(const std::string& message);
  void limit_tracked_keys(Instant now);
  // Tells a client with BCAST of those keys that its user may read. The others are removed.
  void broadcast_to(Instant now, Client& client, std::vector<std::string_view>& keys, ShardId from);
  // `changed_by` is the client that has changed the key, or zero.
  void tell_readers(Instant now, const std::string& key, std::uint64_t changed_by,
                    ShardId from = {});
  // Tells the client, or the one that it has chosen by CLIENT TRACKING REDIRECT, to drop these keys
  // from its cache. No keys: all of them.
  void invalidate(Instant now, Client& client, kv::Args keys, ShardId from = {});
  bool is_far(std::uint64_t id) const { return far_ != nullptr && frontend::is_far_client(id); }
  // Returns null if the client is neither connected nor has writes left.
  Client* find(std::uint64_t id) const;
  // Returns null if the client is not connected.
  Client* find_open(std::uint64_t id) const;

  const frontend::Settings& settings_;
  frontend::NodeServices& services_;

  FarClients* far_ = nullptr;
  BufferLimit buffers_{settings_};
  boost::unordered_flat_map<std::uint64_t, std::unique_ptr<Client>> clients_;  // by id
  std::vector<Client*> touched_;          // see Client::is_touched_
  std::vector<std::uint64_t> closed_;     // finished clients that are still in clients_
  std::vector<std::uint64_t> receivers_;  // of messages, which are sent at messages_due_at_
  Instant messages_due_at_;
  // Open connections that had not authenticated at the end of the last turn; the oldest first.
  std::set<std::uint64_t> strangers_;
  std::size_t spare_bytes_ = 0;
  Instant idle_check_at_;
  Instant stall_check_at_ = Instant::max();  // the earliest InputBacklog::patience_ends_at()
  std::size_t open_ = 0;                     // clients that are connected
  std::uint64_t last_id_ = 0;
  std::uint64_t accepted_ = 0;
  std::uint64_t refused_ = 0;
  std::int64_t announcements_ = 0;  // calls of announce_move()
};

}  // namespace holdfast::node
