#pragma once

#include "frontend/local_command.hpp"

namespace holdfast::frontend {

// The functions that execute local commands, by the file that defines them. The table in
// local_commands.cpp refers to them.

// local_command.cpp
kv::Reply do_help(LocalCall& call);  // of every container, for example CLIENT HELP

// hello_commands.cpp
kv::Reply do_auth(LocalCall& call);
kv::Reply do_echo(LocalCall& call);
kv::Reply do_hello(LocalCall& call);
kv::Reply do_ping(LocalCall& call);
kv::Reply do_quit(LocalCall& call);
kv::Reply do_reset(LocalCall& call);
kv::Reply do_select(LocalCall& call);

// acl_commands.cpp
kv::Reply do_acl_cat(LocalCall& call);
kv::Reply do_acl_dryrun(LocalCall& call);
kv::Reply do_acl_genpass(LocalCall& call);
kv::Reply do_acl_getuser(LocalCall& call);
kv::Reply do_acl_list(LocalCall& call);
kv::Reply do_acl_load(LocalCall& call);
kv::Reply do_acl_log(LocalCall& call);
kv::Reply do_acl_save(LocalCall& call);
kv::Reply do_acl_users(LocalCall& call);
kv::Reply do_acl_whoami(LocalCall& call);
std::optional<kv::Reply> submit_acl_deluser(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_acl_setuser(LocalCall& call, std::uint64_t request);

// client_commands.cpp
kv::Reply do_client_getname(LocalCall& call);
kv::Reply do_client_id(LocalCall& call);
kv::Reply do_client_info(LocalCall& call);
kv::Reply do_client_kill(LocalCall& call);
kv::Reply do_client_capa(LocalCall& call);
kv::Reply do_client_list(LocalCall& call);
kv::Reply do_client_maint_notifications(LocalCall& call);
kv::Reply do_client_no_evict(LocalCall& call);
kv::Reply do_client_on_off(LocalCall& call);  // NO-TOUCH: has no effect
kv::Reply do_client_pause(LocalCall& call);
kv::Reply do_client_reply(LocalCall& call);
kv::Reply do_client_setinfo(LocalCall& call);
kv::Reply do_client_setname(LocalCall& call);
kv::Reply do_client_unblock(LocalCall& call);
kv::Reply do_client_unpause(LocalCall& call);

// tracking_commands.cpp
kv::Reply do_client_caching(LocalCall& call);
kv::Reply do_client_getredir(LocalCall& call);
kv::Reply do_client_tracking(LocalCall& call);
kv::Reply do_client_trackinginfo(LocalCall& call);

// pubsub_commands.cpp; Connection executes SUBSCRIBE, UNSUBSCRIBE and the like itself
kv::Reply do_pubsub_channels(LocalCall& call);
kv::Reply do_pubsub_numpat(LocalCall& call);
kv::Reply do_pubsub_numsub(LocalCall& call);

// cluster_commands.cpp
kv::Reply do_asking(LocalCall& call);
kv::Reply do_cluster_info(LocalCall& call);
kv::Reply do_cluster_keyslot(LocalCall& call);
kv::Reply do_cluster_myid(LocalCall& call);
kv::Reply do_cluster_nodes(LocalCall& call);
kv::Reply do_cluster_shards(LocalCall& call);
kv::Reply do_cluster_slots(LocalCall& call);
kv::Reply do_readonly(LocalCall& call);
kv::Reply do_readwrite(LocalCall& call);

// command_commands.cpp, command_docs.cpp
kv::Reply do_command(LocalCall& call);
kv::Reply do_command_count(LocalCall& call);
kv::Reply do_command_docs(LocalCall& call);
kv::Reply do_command_getkeys(LocalCall& call);
kv::Reply do_command_getkeysandflags(LocalCall& call);
kv::Reply do_command_info(LocalCall& call);
kv::Reply do_command_list(LocalCall& call);

// transaction_commands.cpp; Connection executes EXEC and WATCH itself
kv::Reply do_discard(LocalCall& call);
kv::Reply do_multi(LocalCall& call);
kv::Reply do_unwatch(LocalCall& call);

// slowlog_commands.cpp
kv::Reply do_latency_doctor(LocalCall& call);
kv::Reply do_latency_histogram(LocalCall& call);
kv::Reply do_latency_history(LocalCall& call);
kv::Reply do_latency_latest(LocalCall& call);
kv::Reply do_latency_reset(LocalCall& call);
kv::Reply do_slowlog_get(LocalCall& call);
kv::Reply do_slowlog_len(LocalCall& call);
kv::Reply do_slowlog_reset(LocalCall& call);

// memory_commands.cpp
kv::Reply do_memory_doctor(LocalCall& call);
kv::Reply do_memory_purge(LocalCall& call);
kv::Reply do_memory_stats(LocalCall& call);
kv::Reply do_monitor(LocalCall& call);

// config_commands.cpp
kv::Reply do_config_get(LocalCall& call);
kv::Reply do_config_resetstat(LocalCall& call);
kv::Reply do_config_rewrite(LocalCall& call);
kv::Reply do_config_set(LocalCall& call);  // in a transaction
std::optional<kv::Reply> submit_config_set(LocalCall& call, std::uint64_t request);

// info_commands.cpp
kv::Reply do_info(LocalCall& call);

// fetch_command.cpp
std::optional<kv::Reply> submit_raft_fetch(LocalCall& call, std::uint64_t request);

// member_commands.cpp
kv::Reply do_raft_members(LocalCall& call);
std::optional<kv::Reply> submit_raft_add(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_raft_join(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_raft_move(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_raft_promote(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_raft_remove(LocalCall& call, std::uint64_t request);
std::optional<kv::Reply> submit_raft_snapshot(LocalCall& call, std::uint64_t request);

// raft_commands.cpp
kv::Reply do_raft_cut(LocalCall& call);
kv::Reply do_raft_heal(LocalCall& call);
kv::Reply do_raft_status(LocalCall& call);
kv::Reply do_raft_transfer(LocalCall& call);
kv::Reply do_role(LocalCall& call);
kv::Reply do_wait(LocalCall& call);
kv::Reply do_waitaof(LocalCall& call);

// server_commands.cpp
kv::Reply do_debug_accept(LocalCall& call);
kv::Reply do_debug_sleep(LocalCall& call);
kv::Reply do_bgrewriteaof(LocalCall& call);
kv::Reply do_bgsave(LocalCall& call);
kv::Reply do_lastsave(LocalCall& call);
kv::Reply do_lolwut(LocalCall& call);
kv::Reply do_module_list(LocalCall& call);
kv::Reply do_script_kill(LocalCall& call);
kv::Reply do_shutdown(LocalCall& call);
kv::Reply do_time(LocalCall& call);

// Helpers for several of these files.

// Returns nothing unless the text is a number from 1 to kNodeIdMax.
std::optional<NodeId> parse_node(std::string_view text);
// Returns an error reply unless a client may have this name. `what` begins the text of the error.
std::optional<kv::Reply> refuse_client_name(std::string_view what, std::string_view name);
inline kv::Reply number_reply(std::uint64_t n) {
  return kv::Reply::integer(static_cast<std::int64_t>(n));
}
inline kv::Reply syntax_error() {
  return kv::Reply::error("ERR syntax error");
}
inline kv::Reply not_an_integer() {
  return kv::Reply::error("ERR value is not an integer or out of range");
}

}  // namespace holdfast::frontend
