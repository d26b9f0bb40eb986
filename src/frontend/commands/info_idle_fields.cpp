#include <ranges>

#include "frontend/commands/info.hpp"

namespace holdfast::frontend {
namespace {

struct IdleFields {
  std::string_view title;
  std::string_view value;
  std::string_view names;
};

// INFO fields for features of Redis that Holdfast lacks; see docs/internals/info-and-config.md.
constexpr IdleFields kIdleFields[] = {
    {"Server", "0", "redis_git_dirty redis_build_id"},
    {"Server", "atomic-builtin", "atomicvar_api"},
    {"Memory", "0",
     "used_memory_lua used_memory_vm_eval used_memory_vm_functions used_memory_vm_total "
     "mem_not_counted_for_evict mem_clients_slaves mem_cluster_links mem_aof_buffer "
     "mem_overhead_db_hashtable_rehashing allocator_muzzy"},
    {"Memory", "0B", "used_memory_lua_human used_memory_vm_total_human"},
    {"Persistence", "0",
     "current_cow_peak current_cow_size current_cow_size_age current_save_keys_processed "
     "current_save_keys_total rdb_last_cow_size rdb_last_load_keys_expired "
     "aof_rewrites_consecutive_failures aof_last_cow_size module_fork_in_progress "
     "module_fork_last_cow_size aof_base_size aof_pending_rewrite aof_buffer_length "
     "aof_pending_bio_fsync aof_delayed_fsync"},
    {"Persistence", "0.00", "current_fork_perc"},
    {"Persistence", "-1", "aof_last_rewrite_time_sec aof_current_rewrite_time_sec"},
    {"Stats", "0",
     "sync_partial_ok sync_partial_err expired_time_cap_reached_count "
     "expire_cycle_cpu_milliseconds total_eviction_exceeded_time current_eviction_exceeded_time "
     "latest_fork_usec total_forks slave_expires_tracked_keys active_defrag_key_hits "
     "active_defrag_key_misses unexpected_error_replies dump_payload_sanitizations "
     "client_query_buffer_limit_disconnections reply_buffer_shrinks reply_buffer_expands"},
    {"Stats", "0.00", "expired_stale_perc"},
    {"Replication", "0000000000000000000000000000000000000000", "master_replid2"},
    {"Replication", "-1", "second_repl_offset"},
};

}  // namespace

void add_idle_fields(std::string_view title, kv::InfoText& text) {
  for (const IdleFields& row : kIdleFields) {
    if (row.title != title) continue;
    for (const auto name : std::views::split(row.names, ' '))
      text.add(std::string_view(name), row.value);
  }
}

}  // namespace holdfast::frontend
