#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/address.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "frontend/core/library.hpp"
#include "frontend/core/transaction.hpp"
#include "frontend/shared/subscriptions.hpp"
#include "frontend/shared/tracking.hpp"
#include "kv/acl/user.hpp"
#include "kv/core/call.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

// The load that one connection has caused since it was opened.
struct ConnectionTotals {
  std::uint64_t commands = 0;  // that were executed, also those within a transaction
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
};

// The state of one client connection, except for its pending requests.
struct ClientState {
  std::uint64_t id = 0;
  std::string address;
  std::string local_address;                    // of this node, to which the client has connected
  std::optional<std::string> certificate_user;  // whose certificate the client has shown
  std::string name, lib_name, lib_version;
  // GLIDE speaks RESP3, but expects the replies of Valkey's modules, which have RESP2's shapes.
  bool wants_resp2_shapes() const { return lib_name.starts_with("Glide"); }
  Library library() const { return library_of(lib_name, name); }
  bool has_echoed_guid = false;  // see is_stack_exchange_echo()
  std::string last_command;      // as in the command tables, for example "client|info"
  Instant connected_at, last_received_at;
  ConnectionTotals totals;

  resp::Protocol protocol = resp::Protocol::kResp2;
  std::uint32_t database = 0;  // the selected one
  bool authenticated = false;
  std::string user{kv::kDefaultUser};
  // The client logged in while its node may not have known the newest users: after a start, or
  // without a leader. See LoginGuard::confirm().
  bool is_unconfirmed = false;
  std::optional<std::string> password_hash;  // nullopt: a certificate has proved the user
  Index user_created_at;                     // see kv::User::created_at
  bool is_restricted = false;  // the user does not have all rights, so each command is checked
  // The node could not learn the newest users for this client's login, because it is loading data.
  bool are_users_loading = false;
  int wrong_passwords = 0;
  // At the sentinel port: the user of the data whose password the client has sent, and its hash.
  std::optional<std::pair<std::string, std::string>> data_login;
  bool is_peer = false;           // stands for a client of another node; see answer_peer()
  bool is_operator = false;       // has sent a RAFT command
  bool is_own_client = false;     // has sent RAFT ID, as the Clerk and the tools do
  bool sees_true_role = false;    // a follower tells it that it is a replica; see master_of()
  bool was_told_replica = false;  // by the last reply that had the node's role
  bool cluster_aware = false;     // has asked for the cluster's nodes, so it understands -MOVED
  bool is_at_shard_port = false;  // so it is cluster_aware from the beginning
  bool wants_one_shard = false;   // SHARD ONLY
  bool can_redirect = false;      // CLIENT CAPA redirect
  bool read_only = false;         // READONLY: this node serves its reads even if it does not lead
  Duration max_stale{};           // READONLY MAXSTALE: maximum age of its reads; zero: linearizable

  // CLIENT MAINT_NOTIFICATIONS: gets a MOVING message when it should connect to another node.
  bool wants_moves = false;
  bool wants_no_address = false;  // the message must not contain the other node's address

  // CLIENT REPLY
  bool replies_off = false;
  bool skips_next_reply = false;
  bool skips_this_reply = false;

  // The last write that ended with UNKNOWN may still be executed, or may never be. It is certain
  // again when a later write was executed.
  bool has_unknown_write = false;

  // WAIT counts the nodes that have the log up to here. Zero: up to the newest committed entry.
  Index awaited_index;
  std::uint64_t far_writes = 0;  // has a bit for each other shard to which it has written

  Transaction transaction;
  TrackingMode tracking;
  bool is_monitor = false;   // MONITOR: gets a line for every command of every client
  bool is_kept = false;      // CLIENT NO-EVICT: maxmemory-clients does not disconnect it
  bool is_no_touch = false;  // CLIENT NO-TOUCH; see kv::ReadContext

  bool closing = false;  // ignores further input, and closes when all replies are sent

  // The client has closed the connection, or at least its sending side.
  bool has_hung_up = false;
  // The client has been waiting for a reply since this time. It stays as it is after a hang-up.
  Instant waits_since;
  // The client has hung up during or after an outage, so no further write of it is executed.
  bool are_writes_withdrawn = false;

  // The client knows that a shard has only some of the keys. Other clients' requests are routed.
  bool takes_one_shard() const { return is_at_shard_port || wants_one_shard; }
  void note_write_at(ShardId shard) { far_writes |= std::uint64_t{1} << shard.value(); }
  bool has_written_at(ShardId shard) const { return (far_writes >> shard.value() & 1) != 0; }
  // The memory of all that the client can make grow here.
  std::size_t memory() const;
  // Empty if it is not known.
  std::string local_host() const { return Address::parse(local_address).value_or(Address()).host; }
};

// The state of a connection that changes with every request. CLIENT LIST shows it beside the
// ClientState.
struct ConnectionLoad {
  std::size_t query_bytes = 0;
  std::size_t output_bytes = 0;
  Subscriptions::Counts subscriptions = {};
  bool is_waiting = false;  // in a command such as BLPOP, or because of CLIENT PAUSE
};

// Returns the letters of the field `flags` of CLIENT LIST.
std::string flags_of(const ClientState& client, const ConnectionLoad& load);
// Returns the client's line for CLIENT INFO and ACL LOG, without a line break. It has only fields
// of Redis 7, because most versions of go-redis reject a line with any other field.
std::string describe(const ClientState& client, const ConnectionLoad& load, Instant now);
// Returns the client's line for CLIENT LIST, which also has the ConnectionTotals. go-redis does not
// parse that reply.
std::string describe_with_totals(const ClientState& client, const ConnectionLoad& load,
                                 Instant now);

// Selects clients for CLIENT LIST and CLIENT KILL. A client matches if it meets all conditions.
struct ClientFilter {
  using Condition = std::function<bool(const ClientState&, const ConnectionLoad&)>;
  std::vector<Condition> conditions = {};
  bool names_user = false;
  bool names_connection = false;     // by its id or its address
  std::set<std::uint64_t> ids = {};  // those after ID

  bool matches(const ClientState& client, const ConnectionLoad& load) const {
    return std::ranges::all_of(conditions, [&](const Condition& is) { return is(client, load); });
  }
};

// The user that the client's writes must name in the log; see kv::LoggedWords.
inline std::optional<kv::Sender> sender_of(const ClientState& client) {
  if (client.user == kv::kDefaultUser) return std::nullopt;
  return kv::Sender{client.user, client.user_created_at};
}

// Whether a client with this address uses a loopback address or the Unix socket.
bool is_of_this_machine(std::string_view address);

}  // namespace holdfast::frontend
