#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "frontend/core/client_state.hpp"
#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::frontend {

// A local command is one that the node executes itself, without the replicated log. This struct is
// one call of such a command: its arguments, and everything that it may use.
struct LocalCall {
  kv::Args args;
  ClientState& client;
  const ConnectionLoad& load;
  const Settings& settings;
  NodeServices& services;
  Instant now;

  // Whether the node describes itself to this client as a single Redis.
  bool is_standalone() const { return settings.is_standalone && !client.is_at_shard_port; }
};

using LocalHandler = kv::Reply (*)(LocalCall&);
// Starts a command that takes time: submits it to LocalReplica with this number. If there is
// nothing to wait for, returns the reply.
using SubmitHandler = std::optional<kv::Reply> (*)(LocalCall&, std::uint64_t request);

// A row of the table of local commands. Dispatch, HELP and COMMAND all use this table.
struct LocalCommand {
  enum class Kind : std::uint8_t {
    kPlain,
    kBeforeAuth,  // allowed before the client has authenticated
    kExec,
    kWatch,
    kSubscribe,  // SUBSCRIBE, UNSUBSCRIBE and the like
    kWait,       // WAIT and WAITAOF
    kMonitor,
    kCaching,        // CLIENT CACHING, which is about the next command
    kNeverPaused,    // an operator needs it to find or to end a CLIENT PAUSE
    kAfterElection,  // waits while a leader is being elected
    kAsksPeers,      // `run` is about this node; `submit` also asks the others
    kContainer,      // has subcommands; some of them may be data commands in `kv`
  };

  // A command runs when the earlier requests of its connection are answered, unless its row has one
  // of these reasons why it need not wait.
  enum class AtOnce : std::uint8_t {
    kNo,
    kUnaffected,    // no request changes its result, and it changes no request's result
    kOfConnection,  // it uses only those settings of its connection that pending requests don't
    kKeepsOrder,    // it takes its place among the requests on data
  };

  kv::Command spec;
  LocalHandler run = nullptr;
  Kind kind = Kind::kPlain;
  AtOnce at_once = AtOnce::kNo;
  // Used instead of `run`, except in a transaction. Without `run`, the command is refused there.
  SubmitHandler submit = nullptr;
  bool lets_later_pass = false;  // `submit` may take minutes, and changes nothing that they need
  bool is_never_queued = false;  // it ends a transaction, or has its own error in one
  bool saves_survivor = false;   // without a leader, an unconfirmed login suffices for it
  bool changes_tracking = false;
  bool is_at_sentinel = false;  // the sentinel port has it, too
  Subscriptions::Kind topic =
      {};  // for kSubscribe, which ends subscriptions if spec has no channels

  bool needs_earlier_replies() const { return at_once == AtOnce::kNo; }
};

// A client's request, for a command on data or for a local one.
struct ClientCall : kv::Call {
  // These are set only if `row` is null. With `once`, they describe the command inside.
  const LocalCommand* first = nullptr;  // named by the first word
  const LocalCommand* local = nullptr;  // the same, or its subcommand; null if that is unknown

  bool is_on_data() const { return outer() != nullptr; }
  bool is(LocalCommand::Kind kind) const {
    return !once && local != nullptr && local->kind == kind;
  }
  bool executes_transaction() const { return is(LocalCommand::Kind::kExec) || is_exec_in_once(); }
  bool is_exec_in_once() const {
    return once && args.size() == 1 && local != nullptr && local->kind == LocalCommand::Kind::kExec;
  }
  // The row of the whole request. Null if there is none.
  const kv::Command* spec() const { return is_on_data() || !local ? outer() : &local->spec; }
};
ClientCall resolve(kv::Args words);
// The same for the sentinel port, whose calls are never on data.
ClientCall resolve_at_sentinel(kv::Args words);
inline ClientCall resolve_at(const NodeServices& services, kv::Args words) {
  return services.is_sentinel() ? resolve_at_sentinel(words) : resolve(words);
}

// The other members that are up, and the nodes of other shards that are up.
std::vector<NodeId> peers_to_ask(const NodeServices& services, bool in_all_shards = true);
// Runs a local command for a client of another node, which has checked the client's rights.
kv::Reply answer_peer(kv::Args words, const Settings& settings, NodeServices& services,
                      Instant now);

// The rows of all files in frontend/commands, sorted by name.
std::span<const LocalCommand> local_commands();
std::span<const LocalCommand> sentinel_commands();  // those of the sentinel port
// Finds a local command that is no subcommand. Returns null if there is none.
const LocalCommand* find_local(std::string_view name);
// The rows of this table and of the data commands, sorted by name.
using Specs = std::vector<const kv::Command*>;
Specs all_specs();
Specs specs_at(const NodeServices& services);  // the same, or those of the sentinel port
Specs top_specs(Specs specs = all_specs());    // without subcommands
Specs subcommands(const kv::Command& container, Specs specs = all_specs());
// Finds a row by its full name, such as "get" or "client|info". Returns null if there is none.
const kv::Command* find_spec(std::string_view name, const Specs& specs = all_specs());

}  // namespace holdfast::frontend
