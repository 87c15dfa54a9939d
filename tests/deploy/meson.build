# The scripts a newcomer runs. Builds a copy of its own, on free ports.
test('front_door', files('front_door.sh'), args: [meson.project_source_root()], suite: 'deploy', timeout: 900)

# The rules for Prometheus.
test('alerts', find_program('python3'), args: [files('alerts.py'), meson.project_source_root()], suite: 'tidy', timeout: 120)

# The Debian package, in a copy of this machine's files.
test('package', files('package.sh'), args: [meson.project_source_root(), globalstate_exe], suite: 'deploy', timeout: 600)

# Hand-over, takeover and a database outage behind haproxy.cfg.
test('hand_over', python3, args: [files('hand_over.py'), globalstate_exe], suite: 'deploy', timeout: 400)

# The router's rules, in front of mock shards.
test('routing', python3, args: [files('routing.py'), globalstate_exe], suite: 'deploy', timeout: 400)
