project(
  'globalstate-client', 'c',
  version: '0.9.0',
  meson_version: '>=1.0.0',
  default_options: ['c_std=c11', 'warning_level=2', 'buildtype=debugoptimized'],
)

subdir('src')
executable('example', 'example.c', dependencies: client)
executable('game_loop', 'game_loop.c', dependencies: client)
