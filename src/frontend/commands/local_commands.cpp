#include <algorithm>
#include <array>

#include "frontend/commands/handlers.hpp"
#include "kv/acl/categories.hpp"

namespace holdfast::frontend {

namespace {

using Kind = LocalCommand::Kind;
using kv::Flags;
using kv::in_categories;
namespace flag = kv::flag;

constexpr Flags kNone = 0;
constexpr Flags kFast = flag::kFast;
constexpr Flags kAdmin = flag::kAdmin;
constexpr Flags kLogged = flag::kLogged;
constexpr Flags kLocal = flag::kLoading | flag::kStale;

constexpr LocalCommand row(std::string_view name, int arity, Flags flags, LocalHandler run,
                           std::string_view group, std::string_view since, std::string_view syntax,
                           std::string_view summary, Kind kind = Kind::kPlain) {
  flags |= kLocal | (kind == Kind::kBeforeAuth ? flag::kNoAuth : kNone);
  if (kind == Kind::kSubscribe) flags |= flag::kForSubscribers;
  return {{name, arity, flags, {}, group, since, syntax, summary}, run, kind};
}

constexpr LocalCommand submitted(std::string_view name, int arity, SubmitHandler submit,
                                 std::string_view syntax, std::string_view summary) {
  return {{name, arity, kAdmin | kLocal, {}, "raft", "7.2.0", syntax, summary},
          nullptr,
          Kind::kPlain,
          submit};
}

constexpr LocalCommand subscribe(std::string_view name, int arity, std::string_view since,
                                 std::string_view syntax, std::string_view summary) {
  return row(name, arity, kNone, nullptr, "pubsub", since, syntax, summary, Kind::kSubscribe);
}

constexpr LocalCommand help_of(std::string_view name, std::string_view group,
                               std::string_view since) {
  return row(name, 2, kNone, do_help, group, since, "", "Lists the subcommands.");
}

constexpr LocalCommand with_submit(SubmitHandler submit, LocalCommand command) {
  command.submit = submit;
  return command;
}

constexpr LocalCommand logged(LocalCommand command) {
  command.spec.flags |= kLogged;
  return command;
}

constexpr LocalCommand with_keys(kv::Keys keys, LocalCommand command) {
  command.spec.keys = keys;
  return command;
}

// Sorted by name, for binary search.
constexpr std::array kRows = {
    row("acl", -2, kNone, nullptr, "server", "6.0.0", "", "A container for access list commands.",
        Kind::kContainer),
    row("acl|cat", -2, kNone, do_acl_cat, "server", "6.0.0", "[category]",
        "Lists the ACL categories, or the commands inside a category."),
    with_submit(submit_acl_deluser,
                row("acl|deluser", -3, kAdmin | kLogged, nullptr, "server", "6.0.0",
                    "username [username ...]",
                    "Deletes users on all nodes, and terminates their connections.")),
    row("acl|dryrun", -4, kAdmin, do_acl_dryrun, "server", "7.0.0",
        "username command [argument ...]",
        "Simulates the execution of a command by a user, without executing the command."),
    row("acl|genpass", -2, kNone, do_acl_genpass, "server", "6.0.0", "[bits]",
        "Generates a random password that can be used for a user."),
    row("acl|getuser", 3, kAdmin, do_acl_getuser, "server", "6.0.0", "username",
        "Lists the rules of a user."),
    help_of("acl|help", "server", "6.0.0"),
    row("acl|list", 2, kAdmin, do_acl_list, "server", "6.0.0", "",
        "Describes all users by the rules that make them."),
    row("acl|load", 2, kAdmin, do_acl_load, "server", "6.0.0", "",
        "Refused: users are replicated data, and there is no file."),
    row("acl|log", -2, kAdmin, do_acl_log, "server", "6.0.0", "[count | RESET]",
        "Lists what clients of this node were not allowed to do."),
    row("acl|save", 2, kAdmin, do_acl_save, "server", "6.0.0", "",
        "Accepted, but has no effect: users are always saved."),
    with_submit(submit_acl_setuser, row("acl|setuser", -3, kAdmin | kLogged, nullptr, "server",
                                        "6.0.0", "username [rule ...]",
                                        "Creates or changes a user and its rights on all nodes.")),
    row("acl|users", 2, kAdmin, do_acl_users, "server", "6.0.0", "", "Lists all users."),
    row("acl|whoami", 2, kNone, do_acl_whoami, "server", "6.0.0", "",
        "Returns the user of the connection."),
    in_categories({"connection"}, row("asking", 1, kFast, do_asking, "cluster", "3.0.0", "",
                                      "Accepted, but has no effect: slots never migrate.")),
    row("auth", -2, kFast, do_auth, "connection", "1.0.0", "[username] password",
        "Authenticates the connection.", Kind::kBeforeAuth),
    row("bgrewriteaof", 1, kAdmin, do_bgrewriteaof, "server", "1.0.0", "",
        "Begins a snapshot of this node, which replaces its log."),
    row("bgsave", -1, kAdmin, do_bgsave, "server", "1.0.0", "[SCHEDULE]",
        "Begins a snapshot of this node."),
    in_categories({}, row("client", -2, kNone, nullptr, "connection", "2.4.0", "",
                          "A container for client connection commands.", Kind::kContainer)),
    row("client|caching", 3, kNone, do_client_caching, "connection", "6.0.0", "YES | NO",
        "Instructs the server whether to track the keys in the next request."),
    row("client|capa", -3, kNone, do_client_capa, "connection", "8.0.0",
        "capability [capability ...]", "Has no effect, except on the filter CAPA."),
    row("client|getname", 2, kNone, do_client_getname, "connection", "2.6.9", "",
        "Returns the name of the connection."),
    row("client|getredir", 2, kNone, do_client_getredir, "connection", "6.0.0", "",
        "Returns the client ID to which the connection's tracking notifications are redirected."),
    help_of("client|help", "connection", "5.0.0"),
    row("client|id", 2, kNone, do_client_id, "connection", "5.0.0", "",
        "Returns the unique client ID of the connection."),
    row("client|info", 2, kNone, do_client_info, "connection", "6.2.0", "",
        "Returns information about the connection."),
    row("client|kill", -3, kAdmin, do_client_kill, "connection", "2.4.0",
        "address | "
        "[ID id ...] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ADDR address] [LADDR "
        "address] "
        "[USER username] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS flags] [LIB-NAME name] "
        "[LIB-VER version] [DB db] [CAPA capa] [IP ip] [SKIPME <YES | NO>]",
        "Terminates open connections. NOT- before a filter negates it."),
    row("client|list", -2, kAdmin, do_client_list, "connection", "2.4.0",
        "[ID id ...] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ADDR address] [LADDR "
        "address] "
        "[USER username] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS flags] [LIB-NAME name] "
        "[LIB-VER version] [DB db] [CAPA capa] [IP ip] [SKIPME <YES | NO>]",
        "Lists open connections. NOT- before a filter negates it."),
    row("client|maint_notifications", -3, kNone, do_client_maint_notifications, "connection",
        "8.4.0", "<ON | OFF> [MOVING-ENDPOINT-TYPE type]",
        "Controls whether the client is notified when it should move to another node."),
    row("client|no-evict", 3, kAdmin, do_client_no_evict, "connection", "7.0.0", "ON | OFF",
        "Keeps the client connected even if all clients take too much memory."),
    row("client|no-touch", 3, kNone, do_client_on_off, "connection", "7.2.0", "ON | OFF",
        "Accepted, but has no effect: accesses to keys are not recorded."),
    row("client|pause", -3, kAdmin, do_client_pause, "connection", "3.0.0", "timeout [WRITE | ALL]",
        "Suspends the commands of this node's clients."),
    row("client|reply", 3, kNone, do_client_reply, "connection", "3.2.0", "ON | OFF | SKIP",
        "Instructs the server whether to reply to commands."),
    row("client|setinfo", 4, kNone, do_client_setinfo, "connection", "7.2.0",
        "LIB-NAME name | LIB-VER version",
        "Sets information specific to the client or connection."),
    row("client|setname", 3, kNone, do_client_setname, "connection", "2.6.9", "name",
        "Sets the connection name."),
    row("client|tracking", -3, kNone, do_client_tracking, "connection", "6.0.0",
        "<ON | OFF> [REDIRECT client-id] [PREFIX prefix ...] [BCAST] [OPTIN] "
        "[OPTOUT] [NOLOOP]",
        "Controls server-assisted client-side caching for the connection."),
    row("client|trackinginfo", 2, kNone, do_client_trackinginfo, "connection", "6.2.0", "",
        "Returns information about server-assisted client-side caching for the connection."),
    row("client|unblock", -3, kAdmin, do_client_unblock, "connection", "5.0.0",
        "client-id [TIMEOUT | ERROR]", "Unblocks a client blocked by a blocking command."),
    row("client|unpause", 2, kAdmin, do_client_unpause, "connection", "6.2.0", "",
        "Resumes processing commands from paused clients."),
    row("cluster", -2, kNone, nullptr, "cluster", "3.0.0", "",
        "A container for Redis Cluster commands.", Kind::kContainer),
    help_of("cluster|help", "cluster", "5.0.0"),
    row("cluster|info", 2, kNone, do_cluster_info, "cluster", "3.0.0", "",
        "Returns information about the state of a node."),
    row("cluster|keyslot", 3, kNone, do_cluster_keyslot, "cluster", "3.0.0", "key",
        "Returns the hash slot for a key."),
    row("cluster|myid", 2, kNone, do_cluster_myid, "cluster", "3.0.0", "",
        "Returns the ID of a node."),
    row("cluster|nodes", 2, kNone, do_cluster_nodes, "cluster", "3.0.0", "",
        "Returns the cluster configuration for a node."),
    row("cluster|shards", 2, kNone, do_cluster_shards, "cluster", "7.0.0", "",
        "Returns the mapping of cluster slots to shards."),
    row("cluster|slots", 2, kNone, do_cluster_slots, "cluster", "3.0.0", "",
        "Returns the mapping of cluster slots to nodes."),
    in_categories({"connection"},
                  row("command", -1, kNone, do_command, "server", "2.8.13", "",
                      "Returns detailed information about all commands.", Kind::kContainer)),
    in_categories({"connection"}, row("command|count", 2, kNone, do_command_count, "server",
                                      "2.8.13", "", "Returns a count of commands.")),
    in_categories(
        {"connection"},
        row("command|docs", -2, kNone, do_command_docs, "server", "7.0.0", "[command ...]",
            "Returns documentary information about one, multiple or all commands.")),
    in_categories({"connection"}, row("command|getkeys", -3, kNone, do_command_getkeys, "server",
                                      "2.8.13", "command [argument ...]",
                                      "Extracts the key names from an arbitrary command.")),
    in_categories({"connection"},
                  row("command|getkeysandflags", -3, kNone, do_command_getkeysandflags, "server",
                      "7.0.0", "command [argument ...]",
                      "Extracts the key names and access flags for an arbitrary command.")),
    in_categories({"connection"}, help_of("command|help", "server", "5.0.0")),
    in_categories({"connection"},
                  row("command|info", -2, kNone, do_command_info, "server", "2.8.13",
                      "[command ...]", "Returns information about one, multiple or all commands.")),
    in_categories({"connection"},
                  row("command|list", -2, kNone, do_command_list, "server", "7.0.0",
                      "[FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]",
                      "Returns a list of command names.")),
    row("config", -2, kNone, nullptr, "server", "2.0.0", "",
        "A container for server configuration commands.", Kind::kContainer),
    row("config|get", -3, kAdmin, do_config_get, "server", "2.0.0", "pattern [pattern ...]",
        "Returns the effective values of configuration parameters."),
    help_of("config|help", "server", "5.0.0"),
    row("config|resetstat", 2, kAdmin, do_config_resetstat, "server", "2.0.0", "",
        "Resets the server's statistics."),
    row("config|rewrite", 2, kAdmin, do_config_rewrite, "server", "2.8.0", "",
        "Refused: there is no configuration file."),
    with_submit(submit_config_set,
                row("config|set", -4, kAdmin | kLogged, do_config_set, "server", "2.0.0",
                    "parameter value [parameter value ...]",
                    "Changes settings of this node, or replicated ones of all nodes.")),
    in_categories({"admin", "dangerous"},
                  row("debug", -2, kNone, nullptr, "server", "1.0.0", "",
                      "A container for debugging commands.", Kind::kContainer)),
    help_of("debug|help", "server", "5.0.0"),
    row("debug|set-active-expire", 3, kAdmin, do_debug_accept, "server", "1.0.0", "0 | 1",
        "Accepted, but has no effect: keys always expire on time."),
    row("debug|sleep", 3, kAdmin, do_debug_sleep, "server", "1.0.0", "seconds",
        "Blocks the server for some seconds."),
    row("discard", 1, kFast, do_discard, "transactions", "2.0.0", "", "Discards a transaction.",
        Kind::kAfterPrevious),
    row("echo", 2, kFast, do_echo, "connection", "1.0.0", "message", "Returns the given string."),
    row("exec", 1, kNone, nullptr, "transactions", "1.2.0", "",
        "Executes all commands in a transaction.", Kind::kExec),
    in_categories({}, row("function", -2, kNone, nullptr, "scripting", "7.0.0", "",
                          "A container for function commands.", Kind::kContainer)),
    help_of("function|help", "scripting", "7.0.0"),
    row("function|kill", 2, kNone, do_script_kill, "scripting", "7.0.0", "",
        "Refused: a node answers only when no function is running."),
    row("hello", -1, kFast, do_hello, "connection", "6.0.0",
        "[protocol [AUTH username password] [SETNAME name]]", "Handshakes with the server.",
        Kind::kBeforeAuth),
    in_categories({"dangerous"}, row("info", -1, kNone, do_info, "server", "1.0.0", "[section ...]",
                                     "Returns information and statistics about the server.")),
    row("lastsave", 1, kAdmin | kFast, do_lastsave, "server", "1.0.0", "",
        "Returns the current time, because every acknowledged write is on disk."),
    row("latency", -2, kNone, nullptr, "server", "2.8.13", "",
        "A container for latency diagnostics commands.", Kind::kContainer),
    row("latency|doctor", 2, kAdmin, do_latency_doctor, "server", "2.8.13", "",
        "Returns a human-readable latency analysis report."),
    help_of("latency|help", "server", "2.8.13"),
    row("latency|histogram", -2, kAdmin, do_latency_histogram, "server", "7.0.0", "[command ...]",
        "Returns the cumulative distribution of latencies of a subset or all commands."),
    row("latency|history", 3, kAdmin, do_latency_history, "server", "2.8.13", "event",
        "Returns timestamp-latency samples for an event."),
    row("latency|latest", 2, kAdmin, do_latency_latest, "server", "2.8.13", "",
        "Returns the latest latency samples for all events."),
    row("latency|reset", -2, kAdmin, do_latency_reset, "server", "2.8.13", "[event ...]",
        "Resets the latency data for one or more events."),
    in_categories({"read"}, row("lolwut", -1, kFast, do_lolwut, "server", "5.0.0",
                                "[VERSION version]", "Displays the version.")),
    row("memory", -2, kNone, nullptr, "server", "4.0.0", "",
        "A container for memory diagnostics commands.", Kind::kContainer),
    row("memory|doctor", 2, kNone, do_memory_doctor, "server", "4.0.0", "",
        "Outputs a memory problems report."),
    help_of("memory|help", "server", "4.0.0"),
    row("memory|purge", 2, kNone, do_memory_purge, "server", "4.0.0", "",
        "Accepted, but has no effect: the allocator releases memory by itself."),
    row("memory|stats", 2, kNone, do_memory_stats, "server", "4.0.0", "",
        "Returns details about memory usage."),
    row("module", -2, kNone, nullptr, "server", "4.0.0", "", "A container for module commands.",
        Kind::kContainer),
    help_of("module|help", "server", "5.0.0"),
    row("module|list", 2, kAdmin, do_module_list, "server", "4.0.0", "",
        "Returns an empty list: there are no modules."),
    row("monitor", 1, kAdmin, do_monitor, "server", "1.0.0", "",
        "Listens for all requests received by the server in real-time."),
    row("multi", 1, kFast, do_multi, "transactions", "1.2.0", "", "Starts a transaction."),
    in_categories({}, row("object", -2, kNone, nullptr, "generic", "2.2.3", "",
                          "A container for object introspection commands.", Kind::kContainer)),
    help_of("object|help", "generic", "6.2.0"),
    row("ping", -1, kFast | flag::kForSubscribers, do_ping, "connection", "1.0.0", "[message]",
        "Returns the server's liveliness response."),
    subscribe("psubscribe", -2, "2.0.0", "pattern [pattern ...]",
              "Listens for messages published to channels that match one or more patterns."),
    in_categories({}, row("pubsub", -2, kNone, nullptr, "pubsub", "2.8.0", "",
                          "A container for Pub/Sub commands.", Kind::kContainer)),
    row("pubsub|channels", -2, kNone, do_pubsub_channels, "pubsub", "2.8.0", "[pattern]",
        "Returns the active channels."),
    in_categories({}, help_of("pubsub|help", "pubsub", "6.2.0")),
    row("pubsub|numpat", 2, kNone, do_pubsub_numpat, "pubsub", "2.8.0", "",
        "Returns a count of unique pattern subscriptions."),
    row("pubsub|numsub", -2, kNone, do_pubsub_numsub, "pubsub", "2.8.0", "[channel ...]",
        "Returns a count of subscribers to channels."),
    row("pubsub|shardchannels", -2, kNone, do_pubsub_channels, "pubsub", "7.0.0", "[pattern]",
        "Returns the active shard channels."),
    row("pubsub|shardnumsub", -2, kNone, do_pubsub_numsub, "pubsub", "7.0.0", "[shardchannel ...]",
        "Returns the count of subscribers of shard channels."),
    subscribe("punsubscribe", -1, "2.0.0", "[pattern ...]",
              "Stops listening to messages published to channels that match one or more patterns."),
    row("quit", -1, kFast | flag::kForSubscribers, do_quit, "connection", "1.0.0", "",
        "Closes the connection.", Kind::kBeforeAuth),
    row("raft", -2, kNone, nullptr, "raft", "7.2.0", "",
        "A container for commands about the replicas.", Kind::kContainer),
    logged(submitted("raft|add", -4, submit_raft_add, "node address [LEARNER | REPLACES node]",
                     "Adds a node to the cluster, as a voter unless LEARNER is given.")),
    row("raft|cut", -3, kAdmin, do_raft_cut, "raft", "7.2.0", "node [node ...]",
        "Drops all messages to and from some nodes, for tests."),
    submitted("raft|fetch", -4, submit_raft_fetch, "offset size [snapshot]",
              "Returns a part of this replica's newest snapshot file."),
    row("raft|heal", 2, kAdmin, do_raft_heal, "raft", "7.2.0", "", "Ends the effect of RAFT CUT."),
    help_of("raft|help", "raft", "7.2.0"),
    logged(submitted("raft|join", -5, submit_raft_join, "node address directory [LEARNER]",
                     "Adds the node that sends this command. It must not have any data yet.")),
    row("raft|members", 2, kAdmin, do_raft_members, "raft", "7.2.0", "",
        "Returns the members of the cluster."),
    logged(submitted("raft|move", 4, submit_raft_move, "node address",
                     "Changes the address of a member.")),
    logged(submitted("raft|promote", 3, submit_raft_promote, "node", "Makes a learner a voter.")),
    logged(submitted("raft|remove", 3, submit_raft_remove, "node",
                     "Removes a member from the cluster.")),
    submitted("raft|snapshot", 2, submit_raft_snapshot, "", "Makes a snapshot of this replica."),
    row("raft|status", -2, kAdmin, do_raft_status, "raft", "7.2.0", "[DIGEST]",
        "Returns the state of this replica."),
    row("raft|transfer", -2, kAdmin | kLogged, do_raft_transfer, "raft", "7.2.0", "[node]",
        "Transfers leadership to another node."),
    in_categories(
        {"connection"},
        row("readonly", -1, kFast, do_readonly, "cluster", "3.0.0", "[MAXSTALE milliseconds]",
            "Enables read-only queries for a connection to a Redis Cluster replica node.")),
    in_categories(
        {"connection"},
        row("readwrite", 1, kFast, do_readwrite, "cluster", "3.0.0", "",
            "Enables read-write queries for a connection to a Redis Cluster replica node.")),
    row("reset", 1, kFast | flag::kNoAuth | flag::kForSubscribers, do_reset, "connection", "6.2.0",
        "", "Resets the connection.", Kind::kAfterPrevious),
    in_categories({"admin", "dangerous"}, row("role", 1, kFast, do_role, "server", "2.8.12", "",
                                              "Returns the replication role.")),
    with_submit(submit_raft_snapshot,
                row("save", 1, kAdmin, nullptr, "server", "1.0.0", "",
                    "Makes a snapshot of this node. `holdfast backup` copies one.")),
    in_categories({}, row("script", -2, kNone, nullptr, "scripting", "2.6.0", "",
                          "A container for Lua scripts management commands.", Kind::kContainer)),
    help_of("script|help", "scripting", "5.0.0"),
    row("script|kill", 2, kNone, do_script_kill, "scripting", "2.6.0", "",
        "Refused: a node answers only when no script is running."),
    row("select", 2, kFast, do_select, "connection", "1.0.0", "index",
        "Changes the selected database."),
    row("shutdown", -1, kAdmin | kLogged, do_shutdown, "server", "1.0.0",
        "[NOSAVE | SAVE] [NOW] [FORCE]", "Shuts down the server."),
    row("slowlog", -2, kNone, nullptr, "server", "2.2.12", "", "A container for slow log commands.",
        Kind::kContainer),
    row("slowlog|get", -2, kAdmin, do_slowlog_get, "server", "2.2.12", "[count [PHASES]]",
        "Returns the slow log's entries, with PHASES also how long each phase took."),
    help_of("slowlog|help", "server", "6.2.0"),
    row("slowlog|len", 2, kAdmin, do_slowlog_len, "server", "2.2.12", "",
        "Returns the number of entries in the slow log."),
    row("slowlog|reset", 2, kAdmin, do_slowlog_reset, "server", "2.2.12", "",
        "Clears all entries from the slow log."),
    subscribe("ssubscribe", -2, "7.0.0", "shardchannel [shardchannel ...]",
              "Listens for messages published to shard channels."),
    subscribe("subscribe", -2, "2.0.0", "channel [channel ...]",
              "Listens for messages published to channels."),
    subscribe("sunsubscribe", -1, "7.0.0", "[shardchannel ...]",
              "Stops listening to messages posted to shard channels."),
    row("time", 1, kFast, do_time, "server", "2.6.0", "", "Returns the server time."),
    subscribe("unsubscribe", -1, "2.0.0", "[channel ...]",
              "Stops listening to messages posted to channels."),
    row("unwatch", 1, kFast, do_unwatch, "transactions", "2.2.0", "",
        "Forgets about watched keys of a transaction.", Kind::kAfterPrevious),
    in_categories(
        {"blocking", "connection"},
        row("wait", 3, kNone, do_wait, "generic", "3.0.0", "replicas timeout",
            "Blocks until that many nodes besides the leader have all earlier writes of the "
            "connection.",
            Kind::kWait)),
    in_categories(
        {"blocking", "connection"},
        row("waitaof", 4, kNone, do_waitaof, "generic", "7.2.0", "local replicas timeout",
            "Blocks until that many nodes have all earlier writes of the connection on disk.",
            Kind::kWait)),
    with_keys(
        {1, -1, 1, "RO"},
        row("watch", -2, kFast, nullptr, "transactions", "2.2.0", "key [key ...]",
            "Monitors changes to keys to determine the execution of a transaction.", Kind::kWatch)),
    in_categories({}, row("xgroup", -2, kNone, nullptr, "stream", "5.0.0", "",
                          "A container for consumer groups commands.", Kind::kContainer)),
    help_of("xgroup|help", "stream", "5.0.0"),
    in_categories({}, row("xinfo", -2, kNone, nullptr, "stream", "5.0.0", "",
                          "A container for stream introspection commands.", Kind::kContainer)),
    help_of("xinfo|help", "stream", "5.0.0"),
};

constexpr std::string_view name_of(const LocalCommand& command) {
  return command.spec.name;
}
static_assert(std::ranges::is_sorted(kRows, {}, name_of));

}  // namespace

std::span<const LocalCommand> local_commands() {
  return kRows;
}

}  // namespace holdfast::frontend
