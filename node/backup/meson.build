# Backups, the way back, and timelines.
backup_lib = static_library(
  'gs_backup',
  files('backup.c', 'convert.c', 'data_files.c', 'destination.c', 'files.c', 'log_copy.c', 'manifest.c',
        'omission.c', 'point_in_time.c', 'rewind.c', 'saved_log.c', 'staging.c', 'states.c', 'successor.c',
        'timeline.c'),
  include_directories: [public_include, root_include],
  dependencies: [store, history, sodium],
)
backup = declare_dependency(link_with: backup_lib, include_directories: root_include, dependencies: [store, history])
