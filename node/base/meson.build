# Containers and the random generator. The clock and the histogram are headers only.
zlib = dependency('zlib') # CRC-32
base_lib = static_library(
  'gs_base',
  files('evict.c', 'id_subjects.c', 'items.c', 'local_memory.c', 'order.c', 'player_id.c', 'recycler.c', 'rng.c', 'shard.c', 'stray.c', 'table.c', 'work.c'),
  include_directories: [public_include, root_include],
  dependencies: [crdt, sodium, zlib],
)
base = declare_dependency(link_with: base_lib, include_directories: [public_include, root_include], dependencies: [crdt, sodium])

# Logging, background jobs, scheduling and resource limits. A separate library, because gs_base must stay free of I/O.
uv = dependency('libuv')
system_lib = static_library(
  'gs_system',
  files(
    'system/background.c',
    'system/background_pool.c',
    'system/cgroup.c',
    'system/crash.c',
    'system/crash_report.c',
    'system/file.c',
    'system/job_health.c',
    'system/loaded_modules.c',
    'system/log.c',
    'system/output.c',
    'system/mapped_memory.c',
    'system/priority.c',
    'system/process.c',
    'system/queue_delay.c',
    'system/terminal.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [base, uv],
)
system = declare_dependency(link_with: system_lib, include_directories: [public_include, root_include], dependencies: [base, uv])
