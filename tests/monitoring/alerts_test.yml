# For `promtool test rules`. Each alert stays quiet in a harmless situation, and fires later.
rule_files: [../../packaging/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: NoMajority_QuietWhileOneNodeStillHasIt_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="a"}', values: 0x20}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="b"}', values: 1x9 0x10}
    alert_rule_test:
      - {alertname: HoldfastNoMajority, eval_time: 9m}
      - alertname: HoldfastNoMajority
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast}
            exp_annotations: {summary: "holdfast has lost its majority, and answers no reads or writes."}
  - name: ShardDown_FiresWhileTheOtherShardsHaveAMajority
    interval: 1m
    input_series:
      - {series: 'holdfast_shard_up{job="holdfast", instance="a", shard="1", of="2"}', values: 0x20}
      - {series: 'holdfast_shard_up{job="holdfast", instance="b", shard="2", of="2"}', values: 1x9 0x10}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="a", shard="1"}', values: 1x20}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="b", shard="2"}', values: 1x9 0x10}
    alert_rule_test:
      - {alertname: HoldfastShardDown, eval_time: 9m}
      - {alertname: HoldfastNodeCutOff, eval_time: 12m}
      - alertname: HoldfastShardDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, of: "2"}
            exp_annotations: {summary: "Shard 2 of holdfast is down, and with it its slots."}
      - alertname: HoldfastNoMajority
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, shard: "2"}
            exp_annotations: {summary: "holdfast, shard 2, has lost its majority, and answers no reads or writes."}
  - name: NodeDown_QuietWhileOneNodeStillHearsIt_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_peer_up{job="holdfast", instance="a", peer="3"}', values: 0x20}
      - {series: 'holdfast_peer_up{job="holdfast", instance="b", peer="3"}', values: 1x9 0x10}
      - {series: 'holdfast_peer_connected{job="holdfast", instance="a", peer="3"}', values: 0x20}
    alert_rule_test:
      - {alertname: HoldfastNodeDown, eval_time: 9m}
      - alertname: HoldfastNodeDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, peer: "3"}
            exp_annotations: {summary: "Node 3 of holdfast is down."}
  - name: NodeFrozen_QuietWhileItIsNotConnected_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_peer_up{job="holdfast", instance="a", peer="3"}', values: 0x20}
      - {series: 'holdfast_peer_connected{job="holdfast", instance="a", peer="3"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastNodeFrozen, eval_time: 9m}
      - alertname: HoldfastNodeFrozen
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, peer: "3"}
            exp_annotations: {summary: "Node 3 of holdfast is frozen: it is connected, but silent."}
  - name: NodeCutOff_QuietWhileNoNodeHasAMajority_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="a"}', values: 0x20}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="b"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastNodeCutOff, eval_time: 9m}
      - alertname: HoldfastNodeCutOff
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a is cut off from the majority, and serves no clients."}
  - name: NodeHangs_QuietWhileACommandTakesSeconds_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_busy_seconds{job="holdfast", instance="a"}', values: 5x9 40x10}
    alert_rule_test:
      - {alertname: HoldfastNodeHangs, eval_time: 9m}
      - alertname: HoldfastNodeHangs
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The thread of a has not answered for 40s."}
  - name: ScrapeFails_QuietWhileOneScrapeFails_ThenFires
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast", instance="a"}', values: 1x8 0 1 0x10}
    alert_rule_test:
      - {alertname: HoldfastScrapeFails, eval_time: 9m}
      - alertname: HoldfastScrapeFails
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a does not answer Prometheus."}
  - name: NodeBehind_QuietWhileItHasNoMajority_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_raft_caught_up{job="holdfast", instance="a"}', values: 0x20}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="a"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastNodeBehind, eval_time: 9m}
      - alertname: HoldfastNodeBehind
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a is behind the leader."}
  - name: FrequentElections_QuietWhileNodesRestartOnce_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_raft_leader_changes_total{job="holdfast", instance="a"}', values: 0 1 2 3x6 4+1x10}
    alert_rule_test:
      - {alertname: HoldfastFrequentElections, eval_time: 9m}
      - alertname: HoldfastFrequentElections
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations: {summary: "The leader of holdfast has changed more than five times in 15 minutes."}
  - name: DiskFull_QuietWhileItHasRoom_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_disk_full{job="holdfast", instance="a"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastDiskFull, eval_time: 9m}
      - alertname: HoldfastDiskFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The disk of a is full, and the node refuses writes."}
  - name: FilesLost_QuietWhileTheyAreThere_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_files_lost{job="holdfast", instance="a"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastFilesLost, eval_time: 9m}
      - alertname: HoldfastFilesLost
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "Files in the data folder of a are gone. Make a backup before you stop any node."}
  - name: DiskLow_QuietWhileALargeDiskHasPlenty_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_disk_free_bytes{job="holdfast", instance="a"}', values: 50000000000x9 536870912x10}
      - {series: 'holdfast_disk_size_bytes{job="holdfast", instance="a"}', values: 1000000000000x20}
      - {series: 'holdfast_data_bytes{job="holdfast", instance="a"}', values: 1000x20}
      - {series: 'holdfast_disk_full{job="holdfast", instance="a"}', values: 0x20}
    alert_rule_test:
      - {alertname: HoldfastDiskLow, eval_time: 9m}
      - alertname: HoldfastDiskLow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The disk of a has only 512MiB free."}
  - name: DiskSlow_QuietWhileSyncsTakeAMillisecond_ThenFires
    interval: 15s
    input_series:
      - {series: 'holdfast_log_sync_duration_seconds_count{job="holdfast", instance="a"}', values: 0+100x80}
      - {series: 'holdfast_log_sync_duration_seconds_sum{job="holdfast", instance="a"}', values: 0+0.1x39 4+25x40}
    alert_rule_test:
      - {alertname: HoldfastDiskSlow, eval_time: 9m}
      - alertname: HoldfastDiskSlow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The disk of a is slow: a sync takes 250ms."}
  - name: MemoryNearLimit_QuietWhileThereIsNoLimit_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_memory_used_bytes{job="holdfast", instance="a"}', values: 95x20}
      - {series: 'holdfast_memory_max_bytes{job="holdfast", instance="a"}', values: 0x9 100x10}
      - {series: 'holdfast_memory_evictable_bytes{job="holdfast", instance="a"}', values: 0x20}
      - {series: 'holdfast_memory_used_bytes{job="holdfast", instance="cache"}', values: 95x20}
      - {series: 'holdfast_memory_max_bytes{job="holdfast", instance="cache"}', values: 100x20}
      - {series: 'holdfast_memory_evictable_bytes{job="holdfast", instance="cache"}', values: 80x20}
    alert_rule_test:
      - {alertname: HoldfastMemoryNearLimit, eval_time: 9m}
      - alertname: HoldfastMemoryNearLimit
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a uses 95% of its memory."}
  - name: MemoryNearLimit_QuietWhileHotValuesFillTheMemory_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_data_tiering{job="holdfast", instance="a"}', values: 1x20}
      - {series: 'holdfast_memory_used_bytes{job="holdfast", instance="a"}', values: 99x20}
      - {series: 'holdfast_memory_max_bytes{job="holdfast", instance="a"}', values: 100x20}
      - {series: 'holdfast_memory_evictable_bytes{job="holdfast", instance="a"}', values: 0x20}
      - {series: 'holdfast_pinned_bytes{job="holdfast", instance="a"}', values: 20x9 76x10}
      - {series: 'holdfast_pinned_max_bytes{job="holdfast", instance="a"}', values: 80x20}
    alert_rule_test:
      - {alertname: HoldfastMemoryNearLimit, eval_time: 9m}
      - alertname: HoldfastMemoryNearLimit
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a uses 95% of its memory."}
  - name: DiskRoomLow_QuietWhileKeysCanBeEvicted_ThenFiresOnce
    interval: 1m
    input_series:
      - {series: 'holdfast_tiered_data_bytes{job="holdfast", instance="a"}', values: 95x20}
      - {series: 'holdfast_tiered_data_max_bytes{job="holdfast", instance="a"}', values: 100x20}
      - {series: 'holdfast_memory_evictable_bytes{job="holdfast", instance="a"}', values: 50x9 0x10}
      - {series: 'holdfast_tiered_data_bytes{job="holdfast", instance="b"}', values: 94x20}
      - {series: 'holdfast_tiered_data_max_bytes{job="holdfast", instance="b"}', values: 0x9 100x10}
      - {series: 'holdfast_memory_evictable_bytes{job="holdfast", instance="b"}', values: 0x20}
    alert_rule_test:
      - {alertname: HoldfastDiskRoomLow, eval_time: 9m}
      - alertname: HoldfastDiskRoomLow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations: {summary: "The data of holdfast takes 95% of the room on the smallest disk."}
  - name: NodeWithoutRoom_QuietWhileTheDataFits_ThenFiresInsteadOfTheAlertsForMemoryAndLag
    interval: 1m
    input_series:
      - {series: 'holdfast_tiered_data_bytes{job="holdfast", instance="a"}', values: 50x20}
      - {series: 'holdfast_tiered_room_bytes{job="holdfast", instance="a"}', values: 0x4 100x4 40x10}
      - {series: 'holdfast_cooling_fails{job="holdfast", instance="b"}', values: 0x9 1x10}
      - {series: 'holdfast_cooling_stalled{job="holdfast", instance="b"}', values: 0x9 1x10}
      - {series: 'holdfast_pinned_bytes{job="holdfast", instance="b"}', values: 20x9 99x10}
      - {series: 'holdfast_pinned_max_bytes{job="holdfast", instance="b"}', values: 80x20}
      - {series: 'holdfast_raft_caught_up{job="holdfast", instance="b"}', values: 1x9 0x10}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="b"}', values: 1x20}
    alert_rule_test:
      - {alertname: HoldfastNodeWithoutRoom, eval_time: 4m}
      - {alertname: HoldfastNodeWithoutRoom, eval_time: 9m}
      - {alertname: HoldfastMemoryNearLimit, eval_time: 15m}
      - {alertname: HoldfastNodeBehind, eval_time: 15m}
      - alertname: HoldfastNodeWithoutRoom
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The disk of a has no room for the data, or takes no values. Run `holdfast doctor`."}
          - exp_labels: {severity: critical, job: holdfast, instance: "b"}
            exp_annotations: {summary: "The disk of b has no room for the data, or takes no values. Run `holdfast doctor`."}
  - name: ColdDamage_NodeHalts_FiresWithTheNumberOfKeysAndIsNotBehind
    interval: 1m
    input_series:
      - {series: 'holdfast_cold_damaged_keys{job="holdfast", instance="a"}', values: 0x9 2000000x10}
      - {series: 'holdfast_cold_halted{job="holdfast", instance="a"}', values: 0x9 1x10}
      - {series: 'holdfast_raft_caught_up{job="holdfast", instance="a"}', values: 1x9 0x10}
      - {series: 'holdfast_raft_has_majority{job="holdfast", instance="a"}', values: 1x20}
    alert_rule_test:
      - {alertname: HoldfastColdDamage, eval_time: 9m}
      - {alertname: HoldfastNodeBehind, eval_time: 15m}
      - alertname: HoldfastColdDamage
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: "a"}
            exp_annotations:
              summary: >-
                a can't read the cold values of 2000000 keys. It needs another node that has them, or a backup. Run
                `holdfast doctor`.
  - name: WorkingSetTooLarge_QuietAfterAScanOrWithFewReads_FiresIfItLasts
    interval: 1m
    input_series:
      - {series: 'holdfast_value_lookups_total{job="holdfast", instance="a"}', values: 0+60000x40}
      - {series: 'holdfast_cold_reads_total{job="holdfast", instance="a"}', values: 0+30000x40}
      - {series: 'holdfast_value_lookups_total{job="holdfast", instance="scanned"}', values: 0+60000x40}
      - {series: 'holdfast_cold_reads_total{job="holdfast", instance="scanned"}', values: 0+60000x20 1200000x19}
      - {series: 'holdfast_value_lookups_total{job="holdfast", instance="quiet"}', values: 0+600x40}
      - {series: 'holdfast_cold_reads_total{job="holdfast", instance="quiet"}', values: 0+600x40}
    alert_rule_test:
      - {alertname: HoldfastWorkingSetTooLarge, eval_time: 25m}
      - alertname: HoldfastWorkingSetTooLarge
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "a reads 50% of the values in use from its disk."}
  - name: ColdReadsSlow_QuietWhileTheyAreFastOrRare_ThenFires
    interval: 15s
    input_series:
      - {series: 'holdfast_cold_reads_total{job="holdfast", instance="a"}', values: 0+100x80}
      - {series: 'holdfast_cold_read_seconds_total{job="holdfast", instance="a"}', values: 0+0.1x39 4+25x40}
      - {series: 'holdfast_cold_reads_total{job="holdfast", instance="quiet"}', values: 0+1x80}
      - {series: 'holdfast_cold_read_seconds_total{job="holdfast", instance="quiet"}', values: 0+1x80}
    alert_rule_test:
      - {alertname: HoldfastColdReadsSlow, eval_time: 9m}
      - alertname: HoldfastColdReadsSlow
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The disk of a is slow: reading a cold value takes 250ms."}
  - name: Refusals_QuietWhileABurstHasEnded_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_refusals_total{job="holdfast", instance="a", cause="memory"}', values: 0 50x8 51+1x10}
      - {series: 'holdfast_refusals_total{job="holdfast", instance="a", cause="login"}', values: 0+9x20}
    alert_rule_test:
      - {alertname: HoldfastRefusals, eval_time: 9m}
      - alertname: HoldfastRefusals
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a", cause: "memory"}
            exp_annotations: {summary: "a keeps refusing requests: memory."}
  - name: ClockWrong_QuietWhileItDiffersByASecond_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_clock_offset_seconds{job="holdfast", instance="a"}', values: 1x9 -90x10}
    alert_rule_test:
      - {alertname: HoldfastClockWrong, eval_time: 9m}
      - alertname: HoldfastClockWrong
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The clock of a is wrong by 1m 30s."}
  - name: AuditLog_QuietWhileItWorks_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_audit_lost_lines_total{job="holdfast", instance="a"}', values: 0x9 3x10}
      - {series: 'holdfast_audit_failing{job="holdfast", instance="b"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastAuditLog, eval_time: 9m}
      - alertname: HoldfastAuditLog
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a"}
            exp_annotations: {summary: "The audit log of a can't be written, or has lost lines."}
          - exp_labels: {severity: warning, job: holdfast, instance: "b"}
            exp_annotations: {summary: "The audit log of b can't be written, or has lost lines."}
  - name: CertificateEnds_QuietWhileAYearIsLeft_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_certificate_expiry_timestamp_seconds{job="holdfast", instance="a", name="node-1"}', values: 31536000x9 605520x10}
    alert_rule_test:
      - {alertname: HoldfastCertificateEnds, eval_time: 9m}
      - alertname: HoldfastCertificateEnds
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: "a", name: "node-1"}
            exp_annotations: {summary: "The certificate node-1 of a ends in 7 days."}
  - name: NeedsDoctor_QuietWhileAnUpgradeTakesMinutes_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_problems{job="holdfast", instance="a", check="builds"}', values: 1x40}
    alert_rule_test:
      - {alertname: HoldfastNeedsDoctor, eval_time: 9m}
      - alertname: HoldfastNeedsDoctor
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, check: "builds"}
            exp_annotations: {summary: "The check builds fails for holdfast. Run `holdfast doctor`."}
  - name: ScrapeFails_JobOfAnyName_FiresOnlyForNodes
    interval: 1m
    input_series:
      - {series: 'up{job="store", instance="a"}', values: 1x9 0x10}
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x9 stale}
      - {series: 'up{job="store", instance="b"}', values: 0x20}
    alert_rule_test:
      - {alertname: HoldfastScrapeFails, eval_time: 9m}
      - alertname: HoldfastScrapeFails
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: store, instance: a}
            exp_annotations: {summary: "a does not answer Prometheus."}
  - name: TargetsGone_QuietWhileOneIsLeft_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x2 stale}
      - {series: 'holdfast_starting{job="store", instance="b"}', values: 0x9 stale}
    alert_rule_test:
      - {alertname: HoldfastTargetsGone, eval_time: 9m}
      - alertname: HoldfastTargetsGone
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, job: store}
            exp_annotations: {summary: "No node of store is scraped any more."}
  - name: NothingScraped_QuietWhileANodeIs_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x11 stale}
    alert_rule_test:
      - {alertname: HoldfastNothingScraped, eval_time: 11m}
      - alertname: HoldfastNothingScraped
        eval_time: 23m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Prometheus has the alerts for Holdfast, but scrapes no node."}
  - name: NodeNotScraped_QuietWhileAllAre_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x70}
      - {series: 'holdfast_raft_voters{job="store", instance="a"}', values: 1x34 3x35}
    alert_rule_test:
      - {alertname: HoldfastNodeNotScraped, eval_time: 34m}
      - alertname: HoldfastNodeNotScraped
        eval_time: 66m
        exp_alerts:
          - exp_labels: {severity: warning, job: store}
            exp_annotations: {summary: "Some voters of store are not scraped."}
  - name: NodeOnlyStarts_QuietAfterOneStart_FiresDespiteFailedScrapes
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 1x7 0x3 1 1 stale 1 1 stale 1 1 stale 1 1 stale 1 1 stale 1 1 stale 1}
    alert_rule_test:
      - {alertname: HoldfastNodeOnlyStarts, eval_time: 11m}
      - alertname: HoldfastNodeOnlyStarts
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: store, instance: a}
            exp_annotations: {summary: "a has been starting for ten minutes, and serves no clients."}
  - name: NodeRestarts_QuietForARollingRestart_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x20}
      - {series: 'process_start_time_seconds{job="store", instance="a"}', values: 1x4 2x4 3+1x3 6x6}
      - {series: 'process_start_time_seconds{job="store", instance="b"}', values: 1+1x20}
    alert_rule_test:
      - {alertname: HoldfastNodeRestarts, eval_time: 9m}
      - alertname: HoldfastNodeRestarts
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: store, instance: a}
            exp_annotations: {summary: "a has restarted 5 times in 30 minutes."}
  - name: WritesBlocked_QuietWhileTheImportRuns_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_problems{job="store", check="import"}', values: 1x9 0x10}
      - {series: 'holdfast_problems{job="store", check="import_stalled"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: HoldfastWritesBlocked, eval_time: 9m}
      - alertname: HoldfastWritesBlocked
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: store, check: import_stalled}
            exp_annotations: {summary: "Clients of store can't write: import_stalled. Run `holdfast doctor`."}
  - name: NotServing_QuietWhileOneNodeServes_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_store_serves{job="store", instance="a"}', values: 0x19}
      - {series: 'holdfast_store_serves{job="store", instance="b"}', values: 1x9 0x10}
    alert_rule_test:
      - {alertname: HoldfastNotServing, eval_time: 9m}
      - alertname: HoldfastNotServing
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, job: store}
            exp_annotations: {summary: "Some or all keys of store can't be used. Run `holdfast doctor`."}
  - name: RunawayScript_QuietAfterOneStop_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_script_throttled_seconds{job="store", script="sweep", user="shop"}', values: 0x9 40 0x9}
    alert_rule_test:
      - {alertname: HoldfastRunawayScript, eval_time: 9m}
      - alertname: HoldfastRunawayScript
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: store, script: sweep, user: shop}
            exp_annotations: {summary: "A script keeps reaching a limit in store: sweep of shop."}
  - name: BackupOverdue_QuietWhileTheArchiverRestarts_ThenFires
    interval: 1m
    input_series:
      - {series: 'holdfast_problems{job="store", check="archive"}', values: 0x6 1x2 0 1x10}
    alert_rule_test:
      - {alertname: HoldfastBackupOverdue, eval_time: 9m}
      - alertname: HoldfastBackupOverdue
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, job: store, check: archive}
            exp_annotations: {summary: "The archive of store is out of date."}
  - name: NoBackup_QuietOnTheFirstDay_ThenFires
    interval: 5m
    input_series:
      - {series: 'holdfast_backup_timestamp_seconds{job="store", instance="a"}', values: 0x450}
      - {series: 'holdfast_backup_max_age_seconds{job="store", instance="a"}', values: 129600x450}
    alert_rule_test:
      - {alertname: HoldfastNoBackup, eval_time: 1h}
      - alertname: HoldfastNoBackup
        eval_time: 2170m
        exp_alerts:
          - exp_labels: {severity: warning, job: store}
            exp_annotations: {summary: "store has never served a backup."}
  - name: ShardIsNotScraped_TheOthersTellOfItsVotersAndProblems
    interval: 1m
    input_series:
      - {series: 'holdfast_starting{job="store", instance="a"}', values: 0x35}
      - {series: 'holdfast_raft_voters{job="store", instance="a", shard="1"}', values: 1x35}
      - {series: 'holdfast_shard_voters{job="store", shard="1", of="1"}', values: 1x35}
      - {series: 'holdfast_shard_voters{job="store", shard="1", of="2"}', values: 3x35}
      - {series: 'holdfast_shard_problems{job="store", of="1", check="paused", severity="critical"}', values: 1x35}
      - {series: 'holdfast_shard_problems{job="store", of="2", check="node_down", severity="critical"}', values: 1x35}
    alert_rule_test:
      - alertname: HoldfastUnscrapedShardFails
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: store, of: "2", check: node_down}
            exp_annotations: {summary: "Shard 2 of store is not scraped, and reports node_down."}
      - alertname: HoldfastNodeNotScraped
        eval_time: 33m
        exp_alerts:
          - exp_labels: {severity: warning, job: store}
            exp_annotations: {summary: "Some voters of store are not scraped."}
