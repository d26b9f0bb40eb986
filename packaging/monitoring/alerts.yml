# Alerts for Prometheus. docs/monitoring.md says what each one means, and what to do.
#
# Scrape all nodes of a store in one job, at least every 15 seconds.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoMajority
        expr: max by (job, namespace, shard) (holdfast_raft_has_majority) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} has lost its majority, and answers no reads or writes."
      - alert: HoldfastShardDown
        expr: max by (job, namespace, of) (holdfast_shard_up) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.of }} of {{ $labels.job }} is down, and with it its slots."
      - alert: HoldfastNotServing
        expr: min by (job, namespace) (max by (job, namespace, shard) (holdfast_store_serves)) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Some or all keys of {{ $labels.job }} can't be used. Run `holdfast doctor`."
      - alert: HoldfastUnscrapedShardFails
        expr: >
          max by (job, namespace, of, check) (holdfast_shard_problems{severity="critical"}) > 0
          unless on (job, namespace, of) label_replace(holdfast_raft_voters, "of", "$1", "shard", "(.+)")
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.of }} of {{ $labels.job }} is not scraped, and reports {{ $labels.check }}."
      - alert: HoldfastNodeDown
        expr: >
          max by (job, namespace, shard, peer) (holdfast_peer_up) == 0
          and max by (job, namespace, shard, peer) (holdfast_peer_connected) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} is down."
      - alert: HoldfastNodeFrozen
        expr: >
          max by (job, namespace, shard, peer) (holdfast_peer_up) == 0
          and max by (job, namespace, shard, peer) (holdfast_peer_connected) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} is frozen: it is connected, but silent."
      - alert: HoldfastNodeCutOff
        expr: >
          holdfast_raft_has_majority == 0
          and on (job, namespace, shard) max by (job, namespace, shard) (holdfast_raft_has_majority) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is cut off from the majority, and serves no clients."
      - alert: HoldfastNodeHangs
        expr: holdfast_busy_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "The thread of {{ $labels.instance }} has not answered for {{ $value | humanizeDuration }}."
      - alert: HoldfastScrapeFails
        expr: >
          up{job=~".*holdfast.*"} == 0
          or up == 0 and on (job, instance) present_over_time(holdfast_starting[7d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
      - alert: HoldfastTargetsGone
        expr: >
          count by (job, namespace) (present_over_time(holdfast_starting[1d]))
          unless count by (job, namespace) (holdfast_starting)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} is scraped any more."
      - alert: HoldfastNothingScraped
        expr: absent(holdfast_starting)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has the alerts for Holdfast, but scrapes no node."
      - alert: HoldfastNodeNotScraped
        expr: >
          count by (job, namespace) (holdfast_starting) < (
            sum by (job, namespace) (max by (job, namespace, of) (holdfast_shard_voters))
            or sum by (job, namespace) (max by (job, namespace, shard) (holdfast_raft_voters))
          )
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Some voters of {{ $labels.job }} are not scraped."
      - alert: HoldfastNodeOnlyStarts
        expr: min_over_time(holdfast_starting[5m]) == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has been starting for ten minutes, and serves no clients."
      - alert: HoldfastNodeRestarts
        expr: >
          changes(process_start_time_seconds[30m]) > 4
          and on (job, instance) present_over_time(holdfast_starting[30m])
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
      - alert: HoldfastWritesBlocked
        expr: >
          max by (job, namespace, shard, check) (holdfast_problems{check=~"import_stalled|paused|shard_stopped|wrong_data"}) > 0
          or max by (job, namespace, check) (holdfast_problems{check="slots_unserved"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.job }} can't write: {{ $labels.check }}. Run `holdfast doctor`."
      - alert: HoldfastRunawayScript
        expr: max by (job, namespace, shard, script, user) (max_over_time(holdfast_script_throttled_seconds[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A script keeps reaching a limit in {{ $labels.job }}: {{ $labels.script }} of {{ $labels.user }}."
      - alert: HoldfastBackupOverdue
        expr: max by (job, namespace, shard, check) (holdfast_problems{check=~"backup|archive"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.check }} of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} is out of date."
      - alert: HoldfastNoBackup
        expr: >
          max by (job, namespace, shard) (holdfast_backup_timestamp_seconds) == 0
          and max by (job, namespace, shard) (holdfast_backup_max_age_seconds) > 0
        for: 36h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never served a backup."
      - alert: HoldfastNodeBehind
        expr: >
          holdfast_raft_caught_up == 0 and holdfast_raft_has_majority == 1
          unless holdfast_cold_halted == 1 unless holdfast_cooling_stalled == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind the leader."
      - alert: HoldfastFrequentElections
        expr: max by (job, namespace, shard) (increase(holdfast_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} has changed more than five times in 15 minutes."
      - alert: HoldfastDiskFull
        expr: holdfast_disk_full == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and the node refuses writes."
      - alert: HoldfastFilesLost
        expr: holdfast_files_lost == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Files in the data folder of {{ $labels.instance }} are gone. Make a backup before you stop any node."
      - alert: HoldfastDiskLow
        expr: >
          (
            holdfast_disk_free_bytes < holdfast_data_bytes
            or holdfast_disk_free_bytes < holdfast_disk_size_bytes / 10
            and holdfast_disk_free_bytes < 2 ^ 30 + 3 * holdfast_data_bytes
          ) and holdfast_disk_full == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B free."
      - alert: HoldfastDiskSlow
        expr: >
          holdfast_log_sync_running_seconds >= 5
          or rate(holdfast_log_sync_duration_seconds_sum[1m])
          / rate(holdfast_log_sync_duration_seconds_count[1m]) >= 0.05
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow: a sync takes {{ $value | humanizeDuration }}."
      - alert: HoldfastMemoryNearLimit
        expr: >
          (holdfast_memory_used_bytes - holdfast_memory_evictable_bytes) / (holdfast_memory_max_bytes > 0) >= 0.9
          unless holdfast_data_tiering == 1
          or holdfast_pinned_bytes / (holdfast_pinned_max_bytes > 0) >= 0.9 unless holdfast_cooling_fails == 1
          or process_resident_memory_bytes / (holdfast_memory_machine_bytes > 0) >= 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory."
      - alert: HoldfastDiskRoomLow
        expr: >
          max by (job, namespace, shard)
          ((holdfast_tiered_data_bytes - holdfast_memory_evictable_bytes) / (holdfast_tiered_data_max_bytes > 0)) >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} takes {{ $value | humanizePercentage }} of the room on the smallest disk."
      - alert: HoldfastNodeWithoutRoom
        expr: holdfast_tiered_data_bytes > (holdfast_tiered_room_bytes > 0) or holdfast_cooling_fails == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has no room for the data, or takes no values. Run `holdfast doctor`."
      - alert: HoldfastColdDamage
        expr: holdfast_cold_damaged_keys > 0 or holdfast_cold_halted == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} can't read the cold values of {{ printf "%.0f" $value }} keys. It needs another node
            that has them, or a backup. Run `holdfast doctor`.
      - alert: HoldfastWorkingSetTooLarge
        expr: >
          clamp_max(rate(holdfast_cold_reads_total[5m]) / rate(holdfast_value_lookups_total[5m]), 1) >= 0.333
          and rate(holdfast_cold_reads_total[5m]) >= 100
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reads {{ $value | humanizePercentage }} of the values in use from its disk."
      - alert: HoldfastColdReadsSlow
        expr: >
          rate(holdfast_cold_read_seconds_total[1m]) / rate(holdfast_cold_reads_total[1m]) >= 0.01
          and rate(holdfast_cold_reads_total[1m]) >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow: reading a cold value takes {{ $value | humanizeDuration }}."
      - alert: HoldfastRefusals
        expr: >
          increase(holdfast_refusals_total{cause=~"memory|disk|import|no_majority|unknown_outcome|overload|max_clients"}[2m])
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing requests: {{ $labels.cause }}."
      - alert: HoldfastClockWrong
        expr: abs(holdfast_clock_offset_seconds) >= 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong by {{ $value | humanizeDuration }}."
      - alert: HoldfastCertificateEnds
        expr: (holdfast_certificate_expiry_timestamp_seconds - time()) / 86400 < 28
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate {{ $labels.name }} of {{ $labels.instance }} ends in {{ printf "%.0f" $value }} days.
      - alert: HoldfastAuditLog
        expr: increase(holdfast_audit_lost_lines_total[1h]) > 0 or holdfast_audit_failing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} can't be written, or has lost lines."
      - alert: HoldfastNeedsDoctor
        expr: >
          max by (job, namespace, shard, check)
          (holdfast_problems{check=~"lost_writes|jobs_waiting|lease_lost|old_shard|index_memory|index_backlog|broken_link|snapshot_failed|clients|open_port|address|settings|builds|no_room|large_collections"}) > 0
          or max by (job, namespace, check)
          (holdfast_problems{check=~"catalog_behind|shard_clock|move_stuck|shard_not_added|shared_machine|uneven"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The check {{ $labels.check }} fails for {{ $labels.job }}. Run `holdfast doctor`."
