# The sanitizers replace the same functions as the preloaded library.
if get_option('b_sanitize') == 'none'
  storage_faults = shared_library(
    'storage_faults',
    files('calls.c', 'injection.c', 'site.c', 'unsynced.c'),
    c_args: ['-D_GNU_SOURCE', '-U_FORTIFY_SOURCE'],
    include_directories: root_include,
    dependencies: [cc.find_library('dl', required: false), threads],
  )
  test('fault_sweep', python3, args: [files('sweep.py'), globalstate_exe, storage_faults], suite: 'integration',
    timeout: 600)
  test('fault_sweep_notices', python3, args: [files('test_sweep.py'), globalstate_exe, storage_faults],
    suite: 'integration', timeout: 240)
endif
