# Patroni configuration for one PostgreSQL server of a region. Use the same file on two or more servers, and set these
# environment variables on each:
#   PATRONI_SCOPE                       The name of the database cluster, such as the region's name.
#   PATRONI_NAME                        This server's name, unique in the cluster.
#   PATRONI_ETCD_HOSTS                  The etcd members: HOST:PORT,HOST:PORT,… Run three, on different machines.
#   PATRONI_POSTGRESQL_CONNECT_ADDRESS  HOST:5432, at which the other servers reach this server's PostgreSQL.
#   PATRONI_RESTAPI_CONNECT_ADDRESS     HOST:8008, at which the other servers reach this server's Patroni.
#   PATRONI_SUPERUSER_PASSWORD, PATRONI_REPLICATION_PASSWORD, PATRONI_RESTAPI_PASSWORD
#                                       The same three secrets on every server.
# Start etcd with --enable-v2=true (ETCD_ENABLE_V2=true in /etc/default/etcd). Do NOT use PATRONI_ETCD3_HOSTS with
# Debian 12's Patroni 3.0.2: over the v3 API, a primary that wakes up after a freeze can overwrite its successor's leader
# key, and the writes that the successor has acknowledged are then lost. Patroni's pull request 2689 fixes this defect.
# The folders below are those of Debian 12. For another version of PostgreSQL, such as 17 on Debian 13, also set
# PATRONI_POSTGRESQL_BIN_DIR and PATRONI_POSTGRESQL_DATA_DIR.
#
# Start Patroni, as the user postgres:  patroni patroni.yml
# Then create the node's role, which need not be a superuser, and its database:
#   CREATE ROLE globalstate LOGIN PASSWORD '…';  CREATE DATABASE eu_west OWNER globalstate;
# List every server in the node's DATABASE_URL:
#   postgres://globalstate:PASSWORD@db1,db2/eu_west?target_session_attrs=read-write
restapi:
  listen: 0.0.0.0:8008
  authentication:
    username: patroni

bootstrap:
  # Patroni copies this section to etcd when it creates the cluster. Change it later with `patronictl edit-config`.
  dcs:
    # The primary confirms a commit only when a standby has it, and Patroni promotes only that standby. A failover
    # therefore loses no acknowledged write.
    synchronous_mode: true
    # While no standby is available, the primary confirms commits alone, and Patroni does not fail over. Those commits
    # exist on one disk until a standby has caught up. Set this to true to block writes instead; use three servers then.
    synchronous_mode_strict: false
    # A standby is promoted when the primary has not renewed its key for `ttl` seconds. Patroni requires that `ttl` is
    # at least 20, and at least loop_wait + 2 * retry_timeout.
    ttl: 20
    loop_wait: 2
    retry_timeout: 5
    # If PostgreSQL crashes while Patroni runs, fail over at once instead of waiting for crash recovery.
    primary_start_timeout: 0
    # If etcd is unavailable, the primary continues as long as it can reach all other servers.
    failsafe_mode: true
    postgresql:
      # A former primary discards the commits that it never confirmed, and rejoins as a standby.
      use_pg_rewind: true
      # If that fails, the former primary deletes its data and copies the new primary's.
      remove_data_directory_on_rewind_failure: true
      use_slots: true
      parameters:
        synchronous_commit: "on"
        wal_log_hints: "on"
        # pg_rewind needs the log since the last checkpoint that both servers have.
        wal_keep_size: 1GB
        # A standby that stays down must not fill the primary's disk.
        max_slot_wal_keep_size: 16GB
        # Commits block while the synchronous standby is unreachable, until the primary closes that connection.
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
  initdb:
    - encoding: UTF8
    - locale: C.UTF-8
    - data-checksums

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/15/globalstate
  bin_dir: /usr/lib/postgresql/15/bin
  use_unix_socket: true
  # Without this option, a new standby waits for minutes until the primary has finished a slow checkpoint.
  basebackup:
    checkpoint: fast
  authentication:
    superuser:
      username: postgres
    replication:
      username: replicator
  parameters:
    unix_socket_directories: /var/run/postgresql
  # Replace the address `all` with your networks, and `host` with `hostssl` once the servers have certificates.
  pg_hba:
    - local all postgres peer
    - local replication replicator scram-sha-256
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256
