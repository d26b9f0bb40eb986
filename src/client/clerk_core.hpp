#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/address.hpp"
#include "base/time.hpp"
#include "client/clerk_types.hpp"
#include "client/group.hpp"
#include "client/route.hpp"
#include "resp/value.hpp"

namespace holdfast::client {

// The logic of Clerk, without sockets, threads or a clock. It gets each command executed exactly
// once although nodes and connections fail. It runs one command at a time.
//
// A write is sent as `ONCE <session> <request> ACK <request> <command…>` in a session that belongs
// to this clerk. It is repeated with the same request number until a reply comes or the deadline
// passes. A read needs no session and is simply repeated.
//
// The caller carries out each Action and reports the result, which returns the next Action:
//   Connect   close the current connection and open a new one; then connected() or disconnected()
//   Send      send the command; then received() with the next reply, or disconnected()
//   Pause     wait until `until`; then timed_out()
//   Done      the command is finished; start() begins the next one
// If an Action has no result at its `until`, the caller calls timed_out(). A connection that breaks
// between two commands need not be reported, because the next Send fails.
class ClerkCore {
 public:
  struct Connect {
    Address address;
    Instant until;
  };
  struct Send {
    std::vector<std::string> args;
    Instant until;
  };
  struct Pause {
    Instant until;
  };
  struct Done {
    ClerkResult result;
  };
  using Action = std::variant<Connect, Send, Pause, Done>;
  enum class Kind : std::uint8_t { kRead, kWrite };

  // `endpoints` are client addresses of nodes.
  // REQUIRES: `endpoints` is not empty.
  ClerkCore(std::vector<Address> endpoints, ClerkOptions options);

  Action start(Instant now, Kind kind, std::vector<std::string> args,
               std::optional<Instant> deadline = {});
  Action connected(Instant now);
  Action disconnected(Instant now, const std::string& reason);
  Action received(Instant now, resp::Value reply);
  Action timed_out(Instant now);

  // The session of the writes, if one is open.
  std::optional<std::int64_t> session() const { return session_; }

  // For ShardRouter: in a store with shards, this core executes only the commands for `shard`, or
  // none if that is null. It gives the others up; see Route::is_elsewhere.
  // REQUIRES: the route outlives this object.
  void follow(Route& route, const ShardMap::Shard* shard);
  void consider(const Address& address) { group_.consider(address); }  // see Group
  Action leave_to_other_shard();
  std::uint64_t cluster() const { return group_.cluster(); }
  std::vector<std::string> take_command() { return std::move(args_); }

 private:
  enum class Stage : std::uint8_t {
    kIdle,
    kPausing,
    kConnecting,
    kRaftId,
    kAuth,
    kShardStatus,
    kSelect,
    kClusterSlots,
    kSessionOpen,
    kRequest
  };

  Action next(Instant now);
  Action send(Instant now, Stage stage, std::vector<std::string> args);
  Action send_request(Instant now);
  Action identified(Instant now, const resp::Value& reply);
  Action request_error(Instant now, const resp::ErrorRow& error, const std::string& text);
  Action session_gone(Instant now, const std::string& text);
  // Handles the reply to SESSION OPEN.
  Action session_opened(Instant now, const resp::Value& reply);
  void maybe_drop_session();
  std::vector<std::string> opening_words() const;
  Action fail_before_request(const std::string& text);
  Action follow_redirect(Instant now, const std::string& moved);
  Action try_next_node(Instant now, const std::string& reason);
  Action give_up();
  Action finish(ClerkResult result);
  Action fail(ClerkError::Kind kind, std::string text);
  bool repeats_for_other_shard() const { return route_ != nullptr && route_->earlier; }
  bool may_be_executed() const {
    return kind_ == Kind::kWrite && (group_.may_be_executed() || repeats_for_other_shard());
  }

  ClerkOptions options_;
  Group group_;
  Route* route_ = nullptr;
  ShardId shard_;             // see follow()
  bool is_at_shard_ = false;  // there is a route, and the node belongs to a store with shards

  Stage stage_ = Stage::kIdle;
  bool is_connected_ = false;
  bool is_authenticated_ = false;
  bool has_selected_ = false;
  // CLUSTER SLOTS was sent on this connection, so a node that does not lead replies -MOVED.
  bool has_sent_slots_ = false;
  Instant avoid_redirects_until_;  // until then, nodes forward commands instead of sending -MOVED

  std::optional<std::int64_t> session_;
  std::uint64_t session_cluster_ = 0;  // the id of the cluster that has the session, if known
  std::uint64_t request_ = 0;          // the last request number used in the session
  // The slots of this shard in the first map after the session was opened.
  std::optional<SlotSet> session_slots_;

  Kind kind_ = Kind::kRead;
  std::vector<std::string> args_;
  Instant deadline_;
};

}  // namespace holdfast::client
