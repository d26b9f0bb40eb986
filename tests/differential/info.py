"""Compares the names of the fields of INFO, HELLO and ROLE with those of another server."""

from fnmatch import fnmatch

from harness.wire import parse

# The fields of Redis 8 and Valkey that Holdfast lacks. Redis 7.4 has none of them.
ABSENT = """
    valkey_* clients_hz availability_zone engine* *cluster_slot_* slot_migration_* replicas_* replica_full_sync_*
    mem_replica_* mem_replicas_* mem_clients_normal_* used_memory_peak_time active_clients
    rdb_saves_consecutive_failures expired_*_active expired_fields expired_keys_with_* master_*_sync_attempts
    master_link_up_since_seconds master_client_io_thread total_disconnect_time_sec io_thread_* io_threaded_total_*
    io_threaded_freed_objects io_threaded_accept_processed io_threaded_poll_processed
    total_client_processing_events avg_pipeline_length* acl_access_denied_db acl_access_denied_tls_cert
    used_active_time_main_thread db*_distrib_* tls_*_serial tls_client_* sentinel_total_tilt
    eventloop_cycles_with_clients_processing""".split()
# Whether a server has these fields depends on its settings, its compiler, its allocator, or what clients have sent.
OCCASIONAL = "module cmdstat_* errorstat_* latency_percentiles_* tls_*_seconds allocator_* rss_overhead_*".split()


def info_names(server):
    lines = parse(server.ask("INFO", "everything")).decode().removeprefix("txt:").splitlines()
    return [line.split(":")[0] for line in lines if ":" in line]


def is_among(name, patterns):
    return any(fnmatch(name, pattern) for pattern in patterns)


def different_names(there, here):
    """Returns a message for each INFO field that is unexpectedly missing, wrongly listed in ABSENT, or duplicated."""
    found = [f"INFO lacks {name}" for name in there if name not in here and not is_among(name, ABSENT + OCCASIONAL)]
    found += [f"INFO has {name}, which is listed as absent" for name in here if is_among(name, ABSENT)]
    return found + [f"INFO has {name} twice" for name in set(here) - {"module"} if here.count(name) > 1]


def differences(pair):
    for server in pair:
        server.ask("SET", "k", "v")
    found = different_names(*map(info_names, pair))
    there, here = (parse(server.ask("HELLO"))[::2] for server in pair)
    if there != here:
        found.append(f"HELLO has {here} instead of {there}")
    there, here = ([type(item) for item in parse(server.ask("ROLE"))] for server in pair)
    if there != here:
        found.append(f"ROLE has {here} instead of {there}")
    return found
