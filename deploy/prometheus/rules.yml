# Alert rules for Grange. They expect that all nodes are scraped, as the job "grange".
groups:
  - name: grange
    rules:
      - alert: GrangeNodeDown
        expr: up{job="grange"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not answer Prometheus.'
          description: 'Look at its power and its line, and at the token that Prometheus has.'
      - alert: GrangeNodeUnreachable
        expr: min by (job, node, zone) (grange_node) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.node }} (zone {{ $labels.zone }}) cannot be reached from another one.'
          description: 'Look at its power, its line and its port 3901.'
      - alert: GrangeGroupsWithoutLeader
        expr: count by (job) (max by (job, group) (grange_group_leader) == 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} consensus groups have no leader, and requests to them wait.'
          description: 'Start the nodes that are down. If they are lost for good, see "grange recover".'
      - alert: GrangeReplicaBehind
        expr: max by (job, node) (grange_group_lag_entries) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.node }} is far behind the others.'
          description: 'Look at its disk and its line.'
      - alert: GrangeBlocksLost
        expr: grange_repair_lost_blocks > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} finds no good copy of {{ $value }} blocks.'
          description: 'Bring back the node or the disk that had them.'
      - alert: GrangeCopiesUnproven
        expr: time() - grange_repair_proven_timestamp_seconds > 2 * 86400 and grange_repair_partitions > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has no recent proof that it has all its copies.'
          description: 'See with "grange worker list" what keeps the worker repair from it.'
      - alert: GrangeDiskTakesNoWrites
        expr: grange_disk_ok == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk {{ $labels.path }} of {{ $labels.instance }} takes no writes.'
          description: 'If it is full, make room. Else start the node again, and replace the disk if it comes back.'
      - alert: GrangeDiskNearlyFull
        expr: grange_disk_free_bytes / grange_disk_capacity_bytes < 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The disk {{ $labels.path }} of {{ $labels.instance }} is nearly full.'
          description: 'Delete something, or add a disk.'
      - alert: GrangeDiskCorrupts
        expr: grange_disk_corrupt_blocks > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Copies on the disk {{ $labels.path }} of {{ $labels.instance }} did not match their hashes.'
          description: 'Look at the health of that disk, for example with smartctl, and replace it in time.'
      - alert: GrangeDiskSlow
        expr: histogram_quantile(0.99, rate(grange_commit_seconds_bucket[5m])) > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The disk with the metadata of {{ $labels.instance }} is slow, and all writes wait for it.'
          description: 'Look at what else uses that disk, or move the data directory to an SSD.'
      - alert: GrangeTrouble
        expr: increase(grange_trouble_total{kind!="owed_copy_not_noted"}[15m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} had trouble of the kind {{ $labels.kind }}.'
          description: 'Read its log, and "grange status".'
      - alert: GrangeRequestsFail
        expr: sum by (job, instance) (rate(grange_s3_requests_total{status=~"5.."}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'S3 clients of {{ $labels.instance }} get errors.'
          description: 'Read its log, and "grange status".'
      - alert: GrangeConnectionFlood
        expr: rate(grange_displaced_connections_total[5m]) > 50
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Somebody opens many connections to {{ $labels.instance }} and asks for nothing.'
          description: 'See "Denial of service" in docs/operate/security-model.md.'
      - alert: GrangeEventsDropped
        expr: >-
          sum by (job) (grange_events_lost_total)
          > max_over_time(sum by (job) (grange_events_lost_total)[1d:5m] offset 1h)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A webhook was away for so long that events were dropped.'
          description: 'Repair the program behind the webhook that "grange status" names.'
      - alert: GrangeBucketNearQuota
        expr: >-
          max by (job, bucket) (grange_bucket_bytes / grange_bucket_quota_bytes > 0.9
          or grange_bucket_objects / grange_bucket_quota_objects > 0.9)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The bucket {{ $labels.bucket }} will soon take no more.'
          description: 'Tell its owner, or give it more with "grange bucket quota".'
      - alert: GrangeCertificateExpires
        expr: min by (job) (grange_certificate_expiry_seconds > 0) - time() < 2 * 86400
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: 'A certificate by ACME ends within two days, or has ended.'
          description: 'See in "grange status" why it is not renewed.'
      - alert: GrangeProgramDown
        expr: max by (job, route) (grange_route_backend_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'No program behind {{ $labels.route }} answers.'
          description: 'Start the program, or say where it is with "grange route change".'
      - alert: GrangeBackupOld
        expr: >-
          abs(time() - max by (job) (grange_backup_last_success_timestamp_seconds))
          > (8 - 6 * max by (job) (grange_backup_scheduled)) * 86400
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: 'There is no backup from the last two days, or eight days without a schedule.'
          description: 'See the last error in "grange worker list", or make a backup.'
      - alert: GrangeBackupIncomplete
        expr: max by (job) (grange_backup_last_unread) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The last backup lacks content that could not be read.'
          description: 'Repair what "grange status" reports, and back up again.'
      - alert: GrangeDrillFailed
        expr: max by (job) (grange_backup_drill_failed) == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: 'The last restore drill failed.'
          description: 'See in "grange status" what did not open.'
      - alert: GrangeDrillOverdue
        expr: >-
          abs(time() - max by (job) (grange_backup_drill_last_timestamp_seconds))
          > max by (job) (grange_backup_drill_interval_seconds > 0) + 2 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The scheduled restore drill is two days late, or has never run.'
          description: 'See the last error in "grange worker list".'
