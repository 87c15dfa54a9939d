# The scripts a newcomer runs. Builds a copy of its own, on free ports.
test('front_door', files('front_door.sh'), args: [meson.project_source_root()], suite: 'deploy', timeout: 900)

# The rules for Prometheus.
test('alerts', python3, args: [files('alerts.py'), meson.project_source_root()], suite: 'tidy', timeout: 120)

# production.env and its settings. The test uses libfaketime, with which sanitizers cannot run.
if get_option('b_sanitize') == 'none'
  test('production', python3, args: [files('production.py'), globalstate_exe], suite: 'integration', timeout: 400)
endif

# The load that trains the optimizer, at its smallest size.
test('training', python3, args: [files('../../deploy/training.py'), globalstate_exe, '3', '5'], suite: 'integration',
  timeout: 400)

# The Debian package, in a copy of this machine's files.
test('package', files('package.sh'), args: [meson.project_source_root(), globalstate_exe], suite: 'deploy', timeout: 600)

# Hand-over, takeover and a database outage behind haproxy.cfg.
test('hand_over', python3, args: [files('hand_over.py'), globalstate_exe], suite: 'deploy', timeout: 400)

# The router's rules, in front of mock shards.
test('routing', python3, args: [files('routing.py'), globalstate_exe], suite: 'deploy', timeout: 400)

# What the proxy and the router report about a write, and whose address they forward.
test('forwarding', python3, args: [files('forwarding.py')], suite: 'deploy', timeout: 400)

# Dead and sleeping peers of the proxy and the router, and TLS versions.
test('proxy_connections', python3, args: [files('connections.py')], suite: 'deploy', timeout: 400)

# Requests that arrive just after a reload of the proxy or the router.
test('reload', python3, args: [files('reload.py')], suite: 'deploy', timeout: 400)

# The image's file system, the compose file and the Kubernetes manifests. `image` runs the same cases on an image that
# it builds from the network, so only `tests/run.sh --all` includes that suite.
test('containers', python3, args: [files('containers.py'), globalstate_exe], suite: 'deploy', timeout: 400)
test('image', python3, args: [files('containers.py'), '--build'], suite: 'image', timeout: 1800)
# The manifests in real pods. The test is skipped unless Kubernetes' programs are installed.
test('pods', python3, args: [files('pods.py'), globalstate_exe], suite: 'pods', timeout: 1800, is_parallel: false)

# Shards: up.sh --shards, moving a shard under load, and the example of a trade between shards.
foreach name : ['up_shards', 'move_shard', 'transfers']
  test(name, python3, args: [files(name + '.py'), globalstate_exe], suite: 'deploy', timeout: 600)
endforeach
