# Patroni merges the files of this directory by name. Put your own settings into 50-local.yml.
scope: {{quote .Cluster}}
name: {{quote .Member}}

# The node on this machine. With use_proxies, Patroni does not look for other etcd members.
etcd3:
  hosts: [{{quote .Site.StoreAddress}}]
  protocol: https
  cacert: {{.ConfigDir}}/store-ca.pem
  use_proxies: true
  username: {{quote (print .AccessKeyID "@" .Bucket)}}
  password: {{quote .SecretAccessKey}}

# Each connect_address is a TCP route, which leads to this machine from every site.
restapi:
  listen: 127.0.0.1:{{.APIPort}}
  connect_address: 127.0.0.1:{{.APIRoutePort}}
  authentication: {username: patroni, password: {{quote .Passwords.API}}}

# A watchdog would reset the whole machine with its node. Strict synchronous replication fences a former primary.
watchdog:
  mode: "off"

# Used once, by the first member. Change dcs later with "patronictl edit-config".
bootstrap:
  dcs:
    # Patroni needs ttl >= loop_wait + 2 * retry_timeout. retry_timeout outlasts an election in the store.
    ttl: 24
    loop_wait: 3
    retry_timeout: 10
    primary_start_timeout: 15
    primary_stop_timeout: 15
    synchronous_mode: true
    # Grange turns this off while the cluster has only one member.
    synchronous_mode_strict: true
    # Only the synchronous standby is promoted, and it has every acknowledged commit however much else it lacks.
    maximum_lag_on_failover: 1099511627776
    postgresql:
      use_pg_rewind: true
      remove_data_directory_on_rewind_failure: true
      parameters:
        archive_mode: "on"
        archive_timeout: 60s
        wal_keep_size: 256MB
        max_slot_wal_keep_size: 4GB
        wal_compression: "on"
        # Commits wait this long for a synchronous standby that has gone silent.
        wal_sender_timeout: 15s
        wal_receiver_timeout: 15s
        wal_receiver_status_interval: 5s
        wal_retrieve_retry_interval: 2s
        password_encryption: scram-sha-256
{{- if .Source}}
  method: restore
  restore:
    command: {{quote .RestoreCommand}}
    keep_existing_recovery_conf: true
    no_params: true
{{- else}}
  # The collation C sorts alike on all machines, whatever their C library.
  initdb:
    - data-checksums
    - encoding: UTF8
    - locale: C.UTF-8
    - lc-collate: C
    - auth: reject
{{- end}}

postgresql:
  listen: 127.0.0.1:{{.ServerPort}}
  connect_address: 127.0.0.1:{{.ServerRoutePort}}
  bin_dir: {{.BinDir}}
  data_dir: {{.StateDir}}/data
  pgpass: {{.StateDir}}/pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  authentication:
    superuser: {username: postgres, password: {{quote .Passwords.Superuser}}}
    replication: {username: replicator, password: {{quote .Passwords.Replication}}}
    rewind: {username: rewinder, password: {{quote .Passwords.Rewind}}}
  # Clients of all sites arrive from 127.0.0.1, so that address must never be trusted.
  pg_hba:
    - local all postgres peer map=grange
    - local replication replicator peer map=grange
    - host replication replicator 127.0.0.1/32 scram-sha-256
    - host all all 127.0.0.1/32 scram-sha-256
  pg_ident:
    - grange {{.User}} postgres
    - grange {{.User}} replicator
  parameters:
    unix_socket_directories: {{.StateDir}}
    archive_command: {{quote .ArchiveCommand}}
  recovery_conf:
    restore_command: {{.BackrestCommand}} archive-get %f %p
  create_replica_methods: [pgbackrest, basebackup]
  pgbackrest:
    command: {{.BackrestCommand}} restore
    no_params: true
  basebackup:
    checkpoint: fast
