#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "frontend/client_state.hpp"
#include "frontend/node_services.hpp"
#include "frontend/settings.hpp"
#include "kv/core/command.hpp"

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
    kSubscribe,      // SUBSCRIBE, UNSUBSCRIBE and the like
    kAfterPrevious,  // runs when all earlier requests are answered, as its reply depends on them
    kWait,           // WAIT and WAITAOF
    kContainer,      // has subcommands; some of them may be data commands in `kv`
  };

  kv::CommandSpec spec;
  LocalHandler run = nullptr;
  Kind kind = Kind::kPlain;
  // Used instead of `run`, except in a transaction. Without `run`, the command is refused there.
  SubmitHandler submit = nullptr;

  bool needs_earlier_replies() const { return kind == Kind::kAfterPrevious || kind == Kind::kWait; }
};

// The rows of all files in frontend/commands, sorted by name.
std::span<const LocalCommand> local_commands();
// Find a local command, or a subcommand of a container. Return null if there is none.
const LocalCommand* find_local(std::string_view name);
const LocalCommand* find_local(std::string_view container, std::string_view subcommand);
// The rows of this table and of the data commands, sorted by name.
using Specs = std::vector<const kv::CommandSpec*>;
Specs all_specs();
Specs top_specs();  // without subcommands
Specs subcommands(const kv::CommandSpec& container);
// Finds a row by its full name, such as "get" or "client|info". Returns null if there is none.
const kv::CommandSpec* find_spec(std::string_view name);
// Finds the command, or subcommand, that a client's arguments name. Returns null if there is none.
const kv::CommandSpec* find_spec(kv::Args args);
kv::Reply unknown_subcommand(const LocalCommand& container, std::string_view subcommand);

}  // namespace holdfast::frontend
