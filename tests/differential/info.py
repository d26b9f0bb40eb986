"""Compares the names of the fields of INFO, HELLO and ROLE with those of another server."""

from fnmatch import fnmatch

from harness.wire import parse

# The fields of INFO that Holdfast does not have, by the reason. docs/internals/info-and-config.md lists them.
ABSENT = {
    "they describe the build or the timers of Redis and Valkey": """
        redis_git_dirty redis_build_id atomicvar_api hz configured_hz clients_hz lru_clock valkey_version
        valkey_release_stage availability_zone""",
    "Holdfast never forks": """
        current_cow_* current_fork_perc *_cow_size *_fork_in_progress latest_fork_usec total_forks""",
    "it loads no script engines, moves slots in another way, and does not count its defragmentation": """
        engine* *active_defrag* *cluster_slot_*""",
    "it replicates a log, and a write is answered when it is on disk": """
        sync_partial_* master_replid2 second_repl_offset repl_backlog_size replicas_waiting_psync
        slave_expires_tracked_keys unexpected_error_replies mem_total_replication_buffers mem_replica_* mem_replicas_*
        mem_clients_slaves mem_aof_buffer mem_not_counted_for_evict aof_pending_* aof_buffer_length
        aof_delayed_fsync""",
    "keys expire and are evicted by log entries, not in cycles": """
        expired_*stale_perc expired_*_active expired_time_cap_reached_count expire_cycle_cpu_milliseconds
        *_eviction_exceeded_time rdb_last_load_keys_expired""",
    "they are about structures that Holdfast does not have": """
        used_memory_lua* used_memory_vm_* mem_overhead_db_hashtable_rehashing mem_clients_normal_* reply_buffer_*
        allocator_muzzy dump_payload_sanitizations acl_access_denied_db client_query_buffer_limit_disconnections""",
    "Holdfast does not measure them": """
        used_memory_peak_time mem_cluster_links active_clients current_save_keys_* *_time_sec
        *_consecutive_failures aof_base_size *_repl_*_bytes *_repl_kbps sync_full expired_subkeys expired_fields
        evicted_scripts io_thread_* io_threaded_* *eventloop_* total_client_processing_events avg_pipeline_length*
        acl_access_denied_tls_cert used_active_time_main_thread db*_distrib_* tls_*_serial tls_client_*""",
}
# Whether a server has these depends on its settings, its compiler, its allocator, or what clients have sent.
OCCASIONAL = "cmdstat_* errorstat_* latency_percentiles_* tls_*_seconds allocator_* rss_overhead_*".split()


def info_names(server):
    lines = parse(server.ask("INFO", "everything")).decode().removeprefix("txt:").splitlines()
    return [line.split(":")[0] for line in lines if ":" in line]


def is_among(name, patterns):
    return any(fnmatch(name, pattern) for pattern in patterns)


def differences(pair):
    """Returns a line of text for each difference that is not listed, and for each wrong item of the list."""
    for server in pair:
        server.ask("SET", "k", "v")
    there, here = map(info_names, pair)
    absent = " ".join(ABSENT.values()).split()
    found = [f"INFO lacks {name}" for name in there if name not in here and not is_among(name, absent + OCCASIONAL)]
    found += [f"INFO has {name}, which is listed as absent" for name in here if is_among(name, absent)]
    found += [f"INFO has {name} twice" for name in set(here) - {"module"} if here.count(name) > 1]
    there, here = (parse(server.ask("HELLO"))[::2] for server in pair)
    if there != here:
        found.append(f"HELLO has {here} instead of {there}")
    there, here = ([type(item) for item in parse(server.ask("ROLE"))] for server in pair)
    if there != here:
        found.append(f"ROLE has {here} instead of {there}")
    return found
