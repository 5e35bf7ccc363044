# For "promtool test rules". In each test all is well for an hour, and then one alert must fire, after its delay.
rule_files: [rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="grange"}', values: '1+0x60 0+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeNodeDown"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_node{job="grange"}', values: '1+0x60 0+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeNodeUnreachable"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_group_leader{job="grange"}', values: '1+0x60 0+0x12'}
      - {series: 'grange_group_leader{instance="bob", job="grange"}', values: '0+0x60 0+0x12'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 62m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 72m
        exp_samples: [{labels: '{alertname="GrangeGroupsWithoutLeader"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_group_lag_entries{job="grange"}', values: '50+0x60 200000+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeReplicaBehind"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_repair_lost_blocks{job="grange"}', values: '0+0x60 3+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeBlocksLost"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_repair_proven_timestamp_seconds{job="grange"}', values: '1+0x60 -200000+0x370'}
      - {series: 'grange_repair_partitions{job="grange"}', values: '256+0x60 256+0x370'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 420m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 430m
        exp_samples: [{labels: '{alertname="GrangeCopiesUnproven"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_disk_ok{job="grange"}', values: '1+0x60 0+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeDiskTakesNoWrites"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_disk_free_bytes{job="grange"}', values: '11+0x60 9+0x25'}
      - {series: 'grange_disk_capacity_bytes{job="grange"}', values: '100+0x60 100+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeDiskNearlyFull"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_disk_corrupt_blocks{job="grange"}', values: '0+0x60 1+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeDiskCorrupts"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_commit_seconds_bucket{le="0.06", job="grange"}', values: '0+10x60 600+0x40'}
      - {series: 'grange_commit_seconds_bucket{le="1", job="grange"}', values: '0+10x60 610+10x40'}
      - {series: 'grange_commit_seconds_bucket{le="+Inf", job="grange"}', values: '0+10x60 610+10x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 90m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples: [{labels: '{alertname="GrangeDiskSlow"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_trouble_total{job="grange"}', values: '4+0x60 5+1x11'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 61m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 71m
        exp_samples: [{labels: '{alertname="GrangeTrouble"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_s3_requests_total{status="503", job="grange"}', values: '0+0x60 1+1x20'}
      - {series: 'grange_s3_requests_total{status="404", job="grange"}', values: '0+1x60 60+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 70m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{labels: '{alertname="GrangeRequestsFail"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_displaced_connections_total{job="grange"}', values: '0+60x60 9000+6000x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 70m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{labels: '{alertname="GrangeConnectionFlood"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_events_lost_total{job="grange"}', values: '7+0x60 8+1x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeEventsDropped"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_bucket_bytes{job="grange"}', values: '80+0x60 95+0x25'}
      - {series: 'grange_bucket_quota_bytes{job="grange"}', values: '100+0x60 100+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeBucketNearQuota"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_certificate_expiry_seconds{job="grange"}', values: '0+0x60 100000+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeCertificateExpires"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_route_backend_up{job="grange"}', values: '1+0x60 0+0x15'}
      - {series: 'grange_route_backend_up{backend="spare", job="grange"}', values: '0+0x60 0+0x15'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{alertname="GrangeProgramDown"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_backup_last_success_timestamp_seconds{job="grange"}', values: '1+0x60 -200000+0x25'}
      - {series: 'grange_backup_scheduled{job="grange"}', values: '1+0x60 1+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeBackupOld"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_backup_last_unread{job="grange"}', values: '0+0x60 3+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeBackupIncomplete"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_backup_drill_failed{job="grange"}', values: '0+0x60 1+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeDrillFailed"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'grange_backup_drill_last_timestamp_seconds{job="grange"}', values: '1+0x60 -300000+0x25'}
      - {series: 'grange_backup_drill_interval_seconds{job="grange"}', values: '86400+0x60 86400+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 75m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{alertname="GrangeDrillOverdue"}', value: 1}]
