transport_fixture = declare_dependency(
  link_with: static_library('transport_fixture', files('replication/transport_fixture.c'), dependencies: [cmocka, gossip_uv], include_directories: root_include),
  dependencies: [link_fixture, gossip_uv],
)
# One line a test: name, sources, the libraries it needs.
integration_tests = [
  ['transport', files('replication/test_transport.c'), [transport_fixture]],
  ['transport_learned', files('replication/test_transport_learned.c'), [transport_fixture]],
  ['transport_abuse', files('replication/test_transport_abuse.c'), [transport_fixture]],
  ['store_thread', files('storage/test_store_thread.c'), [store_uv, test_batches]],
  ['redis', files('cache/test_redis.c', 'cache/redis_server.c', 'cache/redis_fixture.c'), [cache]],
  ['redis_schedules', files('cache/test_redis_schedules.c', 'cache/redis_server.c', 'cache/redis_fixture.c'), [cache]],
  ['loader', files('cache/test_loader.c', 'cache/redis_server.c', 'cache/redis_fixture.c'), [runtime]],
  ['redis_peer', files('cache/test_redis_peer.c', 'cache/redis_fixture.c'), [cache]],
]
foreach t : integration_tests
  test(t[0], executable('test_' + t[0], t[1], dependencies: [cmocka] + t[2], include_directories: root_include), suite: 'integration', timeout: 240)
endforeach

# One line a test: name, a script that talks to the HTTP server before a gateway that steps a core by itself.
http_tests = [
  ['http', files('fronts/test_http.py')],
  ['http_access', files('fronts/test_http_access.py')],
  ['http_framing', files('fronts/test_http_framing.py')],
  ['http_clients', files('fronts/test_http_clients.py')],
  ['http_guards', files('fronts/test_http_guards.py')],
  ['partial', files('api/test_partial.py')],
]
foreach t : http_tests
  test(t[0], python3, args: [t[1], http_test_server], suite: 'integration', timeout: 240)
endforeach

wan_router = executable('wan_router', 'replication/wan_router.c')

# A node killed at named places of its code: a fixed share here; more, and for longer, by kill_points.py itself.
foreach engine : ['sqlite', 'postgres']
  test('kill_points_' + engine, python3, suite: 'integration', timeout: 240,
    args: [files('storage/kill_points.py'), globalstate_failpoints, '--store', engine, '--rounds', engine == 'sqlite' ? '110' : '60'])
endforeach

# One line a test: name, a script that runs whole clusters of `globalstate serve`, what it needs beside the program, seconds.
process_tests = [
  ['replay', files('replication/test_replay.py'), [meson.project_source_root() / 'tests' / 'data'], 240],
  ['kill', files('replication/test_kill.py'), [], 180],
  ['postgres', files('storage/test_postgres.py'), [], 240],
  ['postgres_kept', files('storage/test_postgres_kept.py'), [], 600],
  ['postgres_compression', files('storage/test_postgres_compression.py'), [], 300],
  ['sql_states', files('storage/test_sql_states.py'), [], 300],
  ['failing_jobs', files('monitoring/test_failing_jobs.py'), [], 300],
  ['packed_events', files('compatibility/test_packed_events.py'), ['NewDatabase'], 300],
  ['delivery_recovery', files('live/test_delivery_recovery.py'), [], 400],
  ['split_readers', files('growth/test_split_readers.py'), [], 400],
  ['shards', files('shards/test_shards.py'), [], 400],
  ['standby', files('standby/test_standby.py'), [], 300],
  ['successors', files('growth/test_successors.py'), [], 600],
  ['standby_fitness', files('standby/test_standby_fitness.py'), [], 300],
  ['standby_database', files('standby/test_standby_database.py'), [], 240],
  ['split_commands', files('growth/test_split_commands.py'), [globalstate_failpoints], 600],
  ['removal_regions', files('history/test_removal.py'), [globalstate_failpoints, 'Regions'], 600],
  ['removal_one_region', files('history/test_removal.py'), [globalstate_failpoints, 'OneRegion'], 600],
  ['split_erasure', files('growth/test_split_erasure.py'), [], 600],
  ['split_violations', files('growth/test_split_violations.py'), [], 600],
  ['split_check', files('growth/test_split_check.py'), [], 600],
  ['subject-index', files('compatibility/test_subject_index.py'), [], 300],
  ['privacy', files('history/test_privacy.py'), [], 120],
  ['new_machine', files('storage/test_new_machine.py'), [], 400],
  ['books', files('storage/test_books.py'), [], 180],
  ['disk', files('storage/test_disk.py'), [fail_fsync], 120],
  ['database_locks', files('storage/test_database_locks.py'), [], 240],
  ['hanging_store', files('storage/test_hanging_store.py'), [fail_fsync], 180],
  ['shard_commands', files('shards/test_shard_commands.py'), [], 600],
  ['status_versions', files('compatibility/test_status_versions.py'), [], 120],
  ['growth', files('compatibility/test_growth.py'), [], 600],
  ['partition', files('replication/test_partition.py'), [], 300],
  ['members', files('membership/test_members.py'), [], 240],
  ['causal', files('api/test_causal.py'), [], 180],
  ['conflicts', files('history/test_conflicts.py'), [], 180],
  ['bounded_counters', files('ownership/test_bounded_counter.py'), [], 180],
  ['grants', files('ownership/test_grants.py'), [], 240],
  ['local_play', files('ownership/test_local_play.py'), [], 240],
  ['once', files('types/test_once.py'), [], 240],
  ['reward_moves', files('types/test_reward_moves.py'), [], 240],
  ['rewards', files('types/test_rewards.py'), [], 240],
  ['waits', files('ownership/test_waits.py'), [], 120],
  ['confirmations', files('ownership/test_confirmations.py'), [], 120],
  ['index', files('api/test_index.py'), [], 300],
  ['homes', files('ownership/test_homes.py'), [], 180],
  ['borrowing', files('ownership/test_borrowing.py'), [], 180],
  ['relays', files('ownership/test_relays.py'), [], 240],
  ['live', files('live/test_live.py'), [], 240],
  ['dead_connections', files('fronts/test_dead_connections.py'), [], 300],
  ['websocket_protocol', files('fronts/test_websocket_protocol.py'), [], 240],
  ['websocket_requests', files('fronts/test_websocket_requests.py'), [], 240],
  ['message_pack', files('api/test_message_pack.py'), [], 240],
  ['published_views', files('live/test_published_views.py'), [], 120],
  ['live_resume', files('live/test_live_resume.py'), [], 240],
  ['live_chaos', files('live/test_live_chaos.py'), [], 240],
  ['action_files', files('cli/test_action_files.py'), [], 240],
  ['init', files('cli/test_init.py'), [], 240],
  ['migration', files('cli/test_migration.py'), [], 240],
  ['data_folder', files('cli/test_data_folder.py'), [], 240],
  ['choices', files('cli/test_choices.py'), [], 240],
  ['schema_traps', files('cli/test_schema_traps.py'), [], 240],
  ['dev_controls', files('cli/test_dev_controls.py'), [], 120],
  ['single_region', files('cli/test_single_region.py'), [], 240],
  ['development', files('cli/test_development.py'), [], 120],
  ['subscriptions', files('live/test_subscriptions.py'), [], 240],
  ['subscriptions_chaos', files('live/test_subscriptions_chaos.py'), [], 240],
  ['volatile', files('types/test_volatile.py'), [], 180],
  ['action_sandbox', files('actions/test_sandbox.py'), [], 240],
  ['revisions', files('actions/test_revisions.py'), ['Deployments', 'Sweeps', 'Regions', 'Shards'], 300],
  ['data_tables', files('actions/test_data.py'), [], 240],
  ['action_keys', files('actions/test_keys.py'), [], 240],
  ['action_tables', files('actions/test_tables.py'), [], 240],
  ['timers', files('actions/test_timers.py'), [], 300],
  ['expiry', files('types/test_expiry.py'), [], 180],
  ['revival', files('types/test_revival.py'), [], 240],
  ['standby_provider', files('standby/test_standby_provider.py'), [], 300],
  ['threat_model', files('access/test_threat_model.py'), [], 240],
  ['token_keys', files('access/test_token_keys.py'), [], 120],
  ['erased-subject', files('history/test_erased_subject.py'), [], 400],
  ['player-guards', files('access/test_player_guards.py'), [], 120],
  ['erasure', files('history/test_erasure.py'), [], 400],
  ['action-routes', files('api/test_action_routes.py'), get_option('b_sanitize') == 'none' ? [] : ['--without-faketime'], 400],
  ['rejections', files('api/test_rejections.py'), [], 240],
  ['bans', files('access/test_bans.py'), [], 240],
  ['policy', files('fronts/test_policy.py'), [], 240],
  ['players', files('access/test_players.py'), [], 240],
  ['players_model', files('access/test_players_model.py'), [], 240],
  ['departures', files('fronts/test_departures.py'), [], 240],
  ['bases', files('api/test_bases.py'), [], 180],
  ['linearizable', files('api/test_linearizable.py'), [], 120],
  ['requests', files('api/test_requests.py'), [], 180],
  ['encodings', files('api/test_encodings.py'), [], 120],
  ['api_errors', files('api/test_api_errors.py'), [], 120],
  ['identity', files('membership/test_identity.py'), [], 240],
  ['remedies', files('membership/test_remedies.py'), [], 300],
  ['heir', files('membership/test_heir.py'), [], 300],
  ['closing', files('membership/test_closing.py'), [], 240],
  ['return', files('membership/test_return.py'), ['Return'], 400],
  ['lost_writes', files('membership/test_lost_writes.py'), [], 240],
  ['suspension_standbys', files('membership/test_suspension_features.py'), ['Standbys'], 600],
  ['suspension_drains', files('membership/test_suspension_features.py'), ['Drains'], 600],
  ['suspension_shards', files('membership/test_suspension_features.py'), ['Shards'], 600],
  ['member_changes', files('membership/test_changes.py'), [], 240],
  ['lost_tokens', files('membership/test_lost_tokens.py'), [], 240],
  ['forks', files('membership/test_forks.py'), [], 240],
  ['gossip_port', files('replication/test_gossip_port.py'), [], 240],
  ['cli', files('cli/test_cli.py'), [], 120],
  ['terminal', files('cli/test_terminal.py'), [], 120],
  ['history', files('history/test_history.py'), [], 120],
  ['find_history', files('history/test_find_history.py'), [], 240],
  ['rollback', files('history/test_rollback.py'), [], 120],
  ['rollback_consequences', files('cli/test_rollback_consequences.py'), [], 120],
  ['rollback_command', files('cli/test_rollback_command.py'), [], 180],
  ['audit', files('access/test_audit.py'), [], 120],
  ['crashes', files('monitoring/test_crashes.py'), [globalstate_crashing, get_option('b_sanitize')], 400],
  ['log_output', files('monitoring/test_log_output.py'), [], 240],
  ['tracing', files('monitoring/test_tracing.py'), [], 180],
  ['audit_reason', files('access/test_audit_reason.py'), [], 180],
  ['checkpoint_rows', files('storage/test_checkpoint_rows.py'), [], 300],
  ['derived_damage', files('storage/test_derived_damage.py'), [], 300],
  ['repair', files('storage/test_repair.py'), [], 600],
  ['lost_keys', files('storage/test_lost_keys.py'), [], 300],
  ['keep', files('storage/test_keep.py'), [], 120],
  ['retries', files('api/test_retries.py'), [], 240],
  ['new_ids', files('api/test_new_ids.py'), [], 240],
  ['late_retries', files('api/test_late_retries.py'), [], 120],
  ['truncation', files('history/test_truncation.py'), [], 120],
  ['store_commands', files('cli/test_store_commands.py'), [], 120],
  ['disk_per_write', files('budgets/test_disk_per_write.py'), [], 240],
  ['sync', files('replication/test_sync.py'), [], 240],
  ['http_connections', files('fronts/test_http_connections.py'), [http_test_server], 240],
  ['ipv6', files('fronts/test_ipv6.py'), [http_test_server], 240],
  ['converged', files('replication/test_converged.py'), [], 120],
  ['health', files('monitoring/test_health.py'), [], 180],
  ['standby_watching', files('standby/test_standby_watching.py'), [], 400],
  ['postgres_recipes', files('storage/test_postgres_recipes.py'), [], 400],
  ['missing_homes', files('monitoring/test_missing_homes.py'), [], 180],
  ['watching', files('monitoring/test_watching.py'), [], 180],
  ['analytics', files('monitoring/test_analytics.py'), [], 180],
  ['lazy_start', files('cache/test_lazy_start.py'), [], 120],
  ['memory_limit', files('cache/test_memory_budget.py'), [], 120],
  ['cache', files('cache/test_cache.py'), [], 300],
  ['redis_health', files('cache/test_redis_health.py'), [], 180],
  ['audit_aggregates', files('access/test_audit_aggregates.py'), [], 120],
  ['checked_edits', files('schemas/test_checked_edits.py'), [], 120],
  ['sizes', files('schemas/test_sizes.py'), [], 120],
  ['whole_floats', files('api/test_whole_floats.py'), [], 120],
  ['action_execution', files('actions/test_execution.py'), [], 300],
  ['action_draws', files('actions/test_draws.py'), [], 300],
  ['action_matchmaking', files('actions/test_matchmaking.py'), [], 180],
  ['action_safeguards', files('actions/test_safeguards.py'), [], 240],
  ['action-contention', files('actions/test_contention.py'), [], 300],
  ['renames', files('schemas/test_renames.py'), [], 180],
  ['schema', files('schemas/test_schema.py'), [], 180],
  ['verdicts', files('schemas/test_verdicts.py'), [], 300],
  ['edge', files('fronts/test_edge.py'), [], 120],
  ['proxy', files('fronts/test_proxy.py'), [], 180],
  ['rules_check', files('schemas/test_rules_check.py'), [], 180],
  ['service', files('cli/test_service.py'), [], 120],
  ['backup', files('storage/test_backup.py'), [], 180],
  ['whole_backups', files('storage/test_whole_backups.py'), [], 300],
  ['backup_copy', files('storage/test_backup_copy.py'), [], 180],
  ['point_in_time', files('storage/test_point_in_time.py'), [], 300],
  ['backup_postgres', files('storage/test_backup_postgres.py'), ['OneVersion'], 180],
  ['backup_postgres_versions', files('storage/test_backup_postgres.py'), ['AllVersions'], 600],
  ['foreign_states', files('growth/test_foreign_states.py'), [], 600],
  ['convert', files('growth/test_convert.py'), [], 400],
  ['inheritance', files('growth/test_inheritance.py'), [], 300],
  ['heal', files('replication/test_heal.py'), [], 180],
  ['import', files('cli/test_import.py'), [], 240],
  ['logs_and_seasons', files('types/test_logs_and_seasons.py'), [], 180],
  ['purging', files('types/test_purge.py'), ['Current'], 240],
  ['mailboxes', files('types/test_mailboxes.py'), [], 180],
  ['boards', files('types/test_boards.py'), [], 180],
  ['large', files('types/test_large.py'), [], 240],
  ['large_requests', files('api/test_large_requests.py'), [], 180],
  ['bootstrap', files('replication/test_bootstrap.py'), [], 240],
  ['catch_up', files('replication/test_catch_up.py'), [], 400],
  ['old_backup', files('storage/test_old_backup.py'), [], 300],
  ['drain', files('ownership/test_drain.py'), [], 300],
  ['suspend', files('membership/test_suspend.py'), [], 300],
  ['confirm_disk', files('membership/test_confirm_disk.py'), [], 300],
  ['left_behind', files('replication/test_left_behind.py'), [], 300],
  ['successor_identity', files('standby/test_successor_identity.py'), [], 600],
  ['incarnations', files('history/test_incarnations.py'), [], 120],
  ['ladders', files('types/test_ladders.py'), [], 180],
  ['season_cache', files('types/test_season_cache.py'), [], 120],
  ['losing_access', files('access/test_losing_access.py'), [], 240],
  ['player_ids', files('access/test_player_ids.py'), [], 240],
  ['many_readers', files('access/test_many_readers.py'), [], 120],
  ['player_budgets', files('access/test_player_budgets.py'), [], 300],
  ['successor_state', files('standby/test_successor_state.py'), [], 600],
]
# What sanitizers cannot run: they get on with libfaketime as badly as it with them, and are too slow for thin lines.
if get_option('b_sanitize') == 'none'
  process_tests += [
    ['allocations', files('budgets/test_allocations.py'), [count_allocations], 120],
    ['backlog_memory', files('budgets/test_backlog_memory.py'), [], 240],
    ['background_work', files('budgets/test_background_work.py'), [], 240],
    ['procedure_memory', files('cache/test_procedure_memory.py'), [], 600],
    ['clocks', files('replication/test_clocks.py'), [], 240],
    ['clocks_removal', files('replication/test_clocks_removal.py'), [], 240],
    ['expiry_together', files('types/test_expiry_together.py'), [], 240],
    ['subscriptions_retention', files('live/test_subscriptions_retention.py'), [], 240],
    ['verdicts_old', files('schemas/test_verdicts_old.py'), [], 240],
    ['live_long_sleep', files('live/test_live_long_sleep.py'), [], 120],
    ['live_overslept', files('live/test_live_overslept.py'), [], 240],
    ['alerts_of_troubles', files('monitoring/test_alerts.py'), [], 400],
    ['released', files('compatibility/test_released.py'), [], 300],
    ['packed_events_upgraded', files('compatibility/test_packed_events.py'), ['UpgradedDatabase', 'PackedByRelease'], 300],
    ['publication', files('compatibility/test_publication.py'), [], 400],
    ['wan', files('replication/test_wan.py'), [wan_router], 300],
  ]
endif
# The budgets hold for the default compiler and optimization level.
if get_option('b_sanitize') == 'none' and not get_option('b_coverage') and get_option('optimization') == '2' and cc.get_id() == 'gcc' and host_machine.cpu_family() == 'x86_64'
  process_tests += [['instructions', files('budgets/test_instructions.py'), [], 400]]
  process_tests += [['realistic_instructions', files('budgets/test_realistic_instructions.py'), [], 400]]
  process_tests += [['action_instructions', files('budgets/test_action_instructions.py'), [], 400]]
  process_tests += [['age_instructions', files('budgets/test_age_instructions.py'), [], 400]]
  process_tests += [['lookups', files('budgets/test_lookups.py'), [], 400]]
endif
foreach t : process_tests
  test(t[0], python3, args: [t[1], globalstate_exe] + t[2], suite: 'integration', timeout: t[3])
endforeach
if get_option('b_sanitize') == 'none'
  # Unlike the installed program, its variants for tests use the shared Lua, which a preloaded library can replace.
  test('other_lua', python3, suite: 'integration', timeout: 300,
    args: [files('actions/test_other_lua.py'), globalstate_exe, globalstate_crashing, other_lua, lua_archive])
  test('current_lua', python3, suite: 'integration', timeout: 600,
    args: [files('actions/current_lua.py'), globalstate_crashing, meson.project_build_root(), sandbox_tests])
endif
# These tests build earlier releases from git history, once for each build folder. The suite `upgrade` builds only the
# previous release, and the suite `older` builds the others.
build_root = meson.project_build_root()
upgrade_script = files('compatibility/test_upgrade.py')
differential_script = files('compatibility/differential/test_differential.py')
programs_script = files('compatibility/differential/programs/test_programs.py')
release_tests = {
  'upgrade': [
    ['upgrade', upgrade_script, [build_root, 'FromPrevious', 'From06']],
    ['return_upgrade', files('membership/test_return.py'), ['Previous']],
    ['differential', differential_script, [build_root, 'Previous']],
    ['programs_lua', programs_script, [build_root, 'Previous.test_stored_lua', 'Entries']],
    ['programs_folders', programs_script, [build_root, 'Previous.test_folders']],
    ['programs_commands', programs_script, [build_root, 'Previous.test_commands', 'Previous.test_settings']],
    ['programs_sql', programs_script, [build_root, 'Previous.test_sql_scripts']],
    ['programs_clients', programs_script, [build_root, 'Previous.test_clients']],
  ],
  'older': [
    ['upgrade_from_0_5', upgrade_script, [build_root, 'From05']],
    ['upgrade_from_0_4', upgrade_script, [build_root, 'From04']],
    ['upgrade_from_0_3', upgrade_script, [build_root, 'From03']],
    ['return_upgrade_0_5', files('membership/test_return.py'), ['Release05']],
    ['suspension_upgrade', files('membership/test_suspension_features.py'), ['Release04']],
    ['revisions_upgrade', files('actions/test_revisions.py'), ['Release04']],
    ['purging_upgrade', files('types/test_purge.py'), ['Release04']],
    ['differential_0_5', differential_script, [build_root, 'Release05']],
    ['differential_0_4', differential_script, [build_root, 'Release04']],
    ['differential_0_3', differential_script, [build_root, 'Release03', 'Detection']],
    ['older_programs_lua', programs_script, [build_root, 'StoredLua']],
    ['older_programs_folders', programs_script, [build_root, 'Folders']],
    ['older_programs_commands', programs_script, [build_root, 'Commands', 'Settings']],
    ['older_programs_sql', programs_script, [build_root, 'SqlScripts']],
    ['older_programs_clients', programs_script, [build_root, 'Clients']],
  ],
}
foreach suite, tests : release_tests
  foreach t : tests
    test(t[0], python3, args: [t[1], globalstate_exe] + t[2], env: {'RELEASES_BUILD': build_root}, suite: suite, timeout: 1800)
  endforeach
endforeach
