transport_fixture = declare_dependency(
  link_with: static_library('transport_fixture', files('transport_fixture.c'), dependencies: [cmocka, gossip_uv], include_directories: root_include),
  dependencies: [link_fixture, gossip_uv],
)
# One line a test: name, sources, the libraries it needs.
integration_tests = [
  ['transport', files('test_transport.c'), [transport_fixture]],
  ['transport_learned', files('test_transport_learned.c'), [transport_fixture]],
  ['transport_abuse', files('test_transport_abuse.c'), [transport_fixture]],
  ['store_thread', files('test_store_thread.c'), [store_uv, test_batches]],
  ['redis', files('test_redis.c', 'redis_server.c', 'redis_fixture.c'), [cache]],
  ['redis_schedules', files('test_redis_schedules.c', 'redis_server.c', 'redis_fixture.c'), [cache]],
  ['loader', files('test_loader.c', 'redis_server.c', 'redis_fixture.c'), [runtime]],
  ['redis_peer', files('test_redis_peer.c', 'redis_fixture.c'), [cache]],
]
foreach t : integration_tests
  test(t[0], executable('test_' + t[0], t[1], dependencies: [cmocka] + t[2], include_directories: root_include), suite: 'integration', timeout: 240)
endforeach

# One line a test: name, a script that talks to the HTTP server before a gateway that steps a core by itself.
http_tests = [
  ['http', files('test_http.py')],
  ['http_access', files('test_http_access.py')],
  ['http_framing', files('test_http_framing.py')],
  ['http_clients', files('test_http_clients.py')],
  ['http_guards', files('test_http_guards.py')],
  ['partial', files('test_partial.py')],
]
foreach t : http_tests
  test(t[0], python3, args: [t[1], http_test_server], suite: 'integration', timeout: 240)
endforeach

wan_router = executable('wan_router', 'wan_router.c')

# A node killed at named places of its code: a fixed share here; more, and for longer, by kill_points.py itself.
foreach engine : ['sqlite', 'postgres']
  test('kill_points_' + engine, python3, suite: 'integration', timeout: 240,
    args: [files('kill_points.py'), globalstate_failpoints, '--store', engine, '--rounds', '240', '--seconds', '40'])
endforeach

# One line a test: name, a script that runs whole clusters of `globalstate serve`, what it needs beside the program, seconds.
process_tests = [
  ['replay', files('test_replay.py'), [meson.project_source_root() / 'tests' / 'data'], 240],
  ['kill', files('test_kill.py'), [], 180],
  ['postgres', files('test_postgres.py'), [], 240],
  ['postgres_kept', files('test_postgres_kept.py'), [], 600],
  ['delivery_recovery', files('test_delivery_recovery.py'), [], 400],
  ['shards', files('test_shards.py'), [], 400],
  ['standby', files('test_standby.py'), [], 300],
  ['standby_database', files('test_standby_database.py'), [], 240],
  ['removal_regions', files('test_removal.py'), [globalstate_failpoints, 'Regions'], 600],
  ['removal_one_region', files('test_removal.py'), [globalstate_failpoints, 'OneRegion'], 600],
  ['privacy', files('test_privacy.py'), [], 120],
  ['books', files('test_books.py'), [], 180],
  ['disk', files('test_disk.py'), [fail_fsync], 120],
  ['hanging_store', files('test_hanging_store.py'), [fail_fsync], 180],
  ['shard_commands', files('test_shard_commands.py'), [], 600],
  ['status_versions', files('test_status_versions.py'), [], 120],
  ['partition', files('test_partition.py'), [], 300],
  ['members', files('test_members.py'), [], 240],
  ['causal', files('test_causal.py'), [], 180],
  ['conflicts', files('test_conflicts.py'), [], 180],
  ['bounded_counters', files('test_bounded_counter.py'), [], 180],
  ['grants', files('test_grants.py'), [], 240],
  ['local_play', files('test_local_play.py'), [], 240],
  ['once', files('test_once.py'), [], 240],
  ['rewards', files('test_rewards.py'), [], 240],
  ['waits', files('test_waits.py'), [], 120],
  ['index', files('test_index.py'), [], 300],
  ['homes', files('test_homes.py'), [], 180],
  ['live', files('test_live.py'), [], 240],
  ['websocket_requests', files('test_websocket_requests.py'), [], 240],
  ['message_pack', files('test_message_pack.py'), [], 240],
  ['live_resume', files('test_live_resume.py'), [], 240],
  ['live_chaos', files('test_live_chaos.py'), [], 240],
  ['development', files('test_development.py'), [], 120],
  ['subscriptions', files('test_subscriptions.py'), [], 240],
  ['subscriptions_chaos', files('test_subscriptions_chaos.py'), [], 240],
  ['volatile', files('test_volatile.py'), [], 180],
  ['expiry', files('test_expiry.py'), [], 180],
  ['standby_provider', files('test_standby_provider.py'), [], 300],
  ['token_keys', files('test_token_keys.py'), [], 120],
  ['erasure', files('test_erasure.py'), [], 400],
  ['bans', files('test_bans.py'), [], 240],
  ['policy', files('test_policy.py'), [], 240],
  ['players', files('test_players.py'), [], 240],
  ['players_model', files('test_players_model.py'), [], 240],
  ['departures', files('test_departures.py'), [], 240],
  ['bases', files('test_bases.py'), [], 180],
  ['linearizable', files('test_linearizable.py'), [], 120],
  ['requests', files('test_requests.py'), [], 180],
  ['encodings', files('test_encodings.py'), [], 120],
  ['api_errors', files('test_api_errors.py'), [], 120],
  ['identity', files('test_identity.py'), [], 240],
  ['closing', files('test_closing.py'), [], 240],
  ['forks', files('test_forks.py'), [], 240],
  ['gossip_port', files('test_gossip_port.py'), [], 240],
  ['cli', files('test_cli.py'), [], 120],
  ['terminal', files('test_terminal.py'), [], 120],
  ['history', files('test_history.py'), [], 120],
  ['find_history', files('test_find_history.py'), [], 240],
  ['rollback', files('test_rollback.py'), [], 120],
  ['audit', files('test_audit.py'), [], 120],
  ['tracing', files('test_tracing.py'), [], 180],
  ['audit_reason', files('test_audit_reason.py'), [], 180],
  ['keep', files('test_keep.py'), [], 120],
  ['late_retries', files('test_late_retries.py'), [], 120],
  ['truncation', files('test_truncation.py'), [], 120],
  ['store_commands', files('test_store_commands.py'), [], 120],
  ['disk_per_write', files('test_disk_per_write.py'), [], 240],
  ['sync', files('test_sync.py'), [], 240],
  ['http_connections', files('test_http_connections.py'), [http_test_server], 240],
  ['ipv6', files('test_ipv6.py'), [http_test_server], 240],
  ['converged', files('test_converged.py'), [], 120],
  ['health', files('test_health.py'), [], 180],
  ['standby_watching', files('test_standby_watching.py'), [], 400],
  ['postgres_recipes', files('test_postgres_recipes.py'), [], 400],
  ['watching', files('test_watching.py'), [], 180],
  ['analytics', files('test_analytics.py'), [], 180],
  ['cache', files('test_cache.py'), [], 300],
  ['redis_health', files('test_redis_health.py'), [], 180],
  ['renames', files('test_renames.py'), [], 180],
  ['schema', files('test_schema.py'), [], 180],
  ['verdicts', files('test_verdicts.py'), [], 300],
  ['edge', files('test_edge.py'), [], 120],
  ['proxy', files('test_proxy.py'), [], 180],
  ['rules_check', files('test_rules_check.py'), [], 180],
  ['service', files('test_service.py'), [], 120],
  ['backup', files('test_backup.py'), [], 180],
  ['heal', files('test_heal.py'), [], 180],
  ['import', files('test_import.py'), [], 240],
  ['logs_and_seasons', files('test_logs_and_seasons.py'), [], 180],
  ['boards', files('test_boards.py'), [], 180],
  ['large', files('test_large.py'), [], 240],
  ['large_requests', files('test_large_requests.py'), [], 180],
  ['bootstrap', files('test_bootstrap.py'), [], 180],
  ['old_backup', files('test_old_backup.py'), [], 300],
  ['drain', files('test_drain.py'), [], 300],
  ['confirm_disk', files('test_confirm_disk.py'), [], 300],
  ['left_behind', files('test_left_behind.py'), [], 300],
  ['successor_identity', files('test_successor_identity.py'), [], 600],
  ['successor_state', files('test_successor_state.py'), [], 600],
]
# What sanitizers cannot run: they get on with libfaketime as badly as it with them, and are too slow for thin lines.
if get_option('b_sanitize') == 'none'
  process_tests += [
    ['allocations', files('test_allocations.py'), [count_allocations], 120],
    ['clocks', files('test_clocks.py'), [], 240],
    ['clocks_removal', files('test_clocks_removal.py'), [], 240],
    ['expiry_together', files('test_expiry_together.py'), [], 240],
    ['subscriptions_retention', files('test_subscriptions_retention.py'), [], 240],
    ['verdicts_old', files('test_verdicts_old.py'), [], 240],
    ['live_long_sleep', files('test_live_long_sleep.py'), [], 120],
    ['live_overslept', files('test_live_overslept.py'), [], 240],
    ['alerts_of_troubles', files('test_alerts.py'), [], 400],
    ['released', files('test_released.py'), [], 120],
    ['wan', files('test_wan.py'), [wan_router], 300],
  ]
endif
# The budgets hold for the default compiler and optimization level.
if get_option('b_sanitize') == 'none' and not get_option('b_coverage') and get_option('optimization') == '2' and cc.get_id() == 'gcc' and host_machine.cpu_family() == 'x86_64'
  process_tests += [['instructions', files('test_instructions.py'), [], 400]]
endif
foreach t : process_tests
  test(t[0], python3, args: [t[1], globalstate_exe] + t[2], suite: 'integration', timeout: t[3])
endforeach
