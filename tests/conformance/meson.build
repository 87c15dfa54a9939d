store_fixture = declare_dependency(
  link_with: static_library('store_fixture', files('stores/store_fixture.c'), dependencies: [cmocka, store, libpq, sqlite, test_batches], include_directories: root_include),
  dependencies: [store, libpq, test_batches],
)
# One line a test: name, sources, the libraries it needs.
conformance_tests = [
  ['sqlite_files', files('stores/test_sqlite_files.c'), [store_fixture]],
  ['sqlite_damage', files('stores/test_sqlite_damage.c'), [store_fixture]],
  ['notes', files('stores/test_notes.c'), [store]],
  ['sqlite_crash', files('stores/test_sqlite_crash.c'), [store_fixture]],
  ['audit_subjects', files('stores/test_audit_subjects.c'), [store_fixture, sqlite]],
]
foreach t : conformance_tests
  test(t[0], executable('test_' + t[0], t[1], dependencies: [cmocka] + t[2], kwargs: unoptimized_test), suite: 'conformance', timeout: 240)
endforeach

# The same, with a PostgreSQL server of their own.
postgres_server = files('../support/postgres.py')
postgres_conformance_tests = [
  ['store_conformance', files('stores/test_store_conformance.c'), [store_fixture]],
  ['store_lacking', files('stores/test_store_lacking.c'), [store_fixture]],
  ['audit_log', files('stores/test_audit.c'), [store_fixture]],
  ['audit_layouts', files('stores/test_audit_layouts.c'), [store_fixture]],
  ['store_base', files('stores/test_store_base.c'), [store_fixture]],
  ['store_truncate', files('stores/test_store_truncate.c'), [store_fixture, history]],
  ['store_keep', files('stores/test_store_keep.c'), [store_fixture]],
  ['store_pieces', files('stores/test_store_pieces.c'), [store_fixture, sqlite]],
  ['store_patches', files('stores/test_store_patches.c'), [store_fixture]],
  ['store_rewrite', files('stores/test_store_rewrite.c'), [store_fixture]],
  ['compact_events', files('stores/test_compact_events.c'), [store_fixture, history]],
  ['commit_feed', files('stores/test_commit_feed.c'), [store_fixture, history, store_uv]],
  ['migrations', files('stores/test_migrations.c'), [store_fixture]],
  ['remembered', files('stores/test_remembered.c'), [store_fixture, core_fixture, runtime]],
  ['stored_notes', files('stores/test_stored_notes.c'), [store_fixture]],
  ['store_heal', files('stores/test_store_heal.c'), [store_fixture, sqlite]],
  ['store_history', files('stores/test_store_history.c'), [store_fixture, sqlite]],
  ['postgres_server', files('stores/test_postgres_server.c'), [store_fixture]],
  ['postgres_crash', files('stores/test_postgres_crash.c'), [store_fixture]],
]
# These test the plain schema itself or tables that both layouts share, or choose their layouts themselves.
plain_only = ['audit_layouts', 'compact_events', 'migrations', 'postgres_server', 'remembered', 'stored_notes', 'store_patches', 'store_pieces']
foreach t : postgres_conformance_tests
  exe = executable('test_' + t[0], t[1], dependencies: [cmocka] + t[2], kwargs: unoptimized_test)
  test(t[0], python3, args: [postgres_server, exe], suite: 'conformance', timeout: 240)
  if t[0] not in plain_only
    test(t[0] + '_compact', python3, args: [postgres_server, 'env', 'TEST_SQL_LAYOUT=compact', exe],
      suite: 'conformance', timeout: 240)
  endif
endforeach

# This test chooses the compact layout itself, and acts at the failpoints of the file that writes segments.
test_segments = executable('test_segments', files('stores/test_segments.c', '../../node/store/postgres/compact/log_write.c'), c_args: ['-DGS_FAILPOINTS'], dependencies: [cmocka, store_fixture], kwargs: unoptimized_test)
test('segments', python3, args: [postgres_server, test_segments], suite: 'conformance', timeout: 240)

# Each client library, through its driver. The drivers are built without sanitizers, so only the plain build runs them.
foreach name : ['c', 'csharp', 'go', 'typescript']
  if get_option('b_sanitize') == 'none' and import('fs').exists('clients/drivers' / name / 'build.sh')
    test('conformance_' + name, python3, args: [files('clients/test_clients.py'), globalstate_exe, name], suite: name == 'c' ? 'integration' : 'clients', timeout: 900)
    test('released_client_' + name, python3, args: [files('clients/test_released_clients.py'), globalstate_exe, name], suite: name == 'c' ? 'upgrade' : 'clients', timeout: 900)
  endif
endforeach
if get_option('b_sanitize') == 'none'
  test('client_failover', python3, args: [files('clients/test_failover.py'), globalstate_exe, 'typescript'], suite: 'integration', timeout: 600)
  test('client_default_limits', python3, args: [files('clients/test_default_limits.py'), globalstate_exe, 'csharp', 'typescript'], suite: 'clients', timeout: 900)
endif
executable('c_driver', 'clients/drivers/c/driver.c', dependencies: client) # compiled here with the project's warnings
