# House rules. tidy: over the sources. lint: clang-tidy and others over the new ones. tidy_rules: each rule fires on a bad sample. arrows: over what was built.
# mutants_fit: the mistakes of tests/mutants are still mistakes in these sources.
test('tidy', python3, args: [files('tidy.py'), meson.project_source_root()], suite: 'tidy', timeout: 600)
test('note_kinds', python3, args: files('test_note_kinds.py'), suite: 'tidy', timeout: 60)
test('tidy_rules', python3, args: files('test_tidy.py'), suite: 'tidy', timeout: 600)
test('lint', python3, args: [files('lint.py'), '--build', meson.project_build_root()], suite: 'tidy', timeout: 900)
test('lint_rules', python3, args: [files('test_lint.py'), meson.project_build_root()], suite: 'tidy', timeout: 300)
test('arrows', python3, args: [files('arrows.py'), crdt_lib, gossip_lib, base_lib, model_lib, core_lib, script_lib, past_lib, verdicts_lib], suite: 'tidy')
test('layers', python3, args: [files('layers.py'), core_lib, files('../../node/core/layers.txt')], suite: 'tidy')
# The size of the core's largest call cycle may only shrink.
test('cycles', python3, args: [files('cycles.py'), core_lib, '21'], suite: 'tidy')
# So may the number of the core's functions that the runtime calls.
test('boundary', python3, args: [files('boundary.py'), runtime_lib, core_lib, '112'], suite: 'tidy')
test('holes', python3, args: [files('holes.py'), meson.project_source_root()], suite: 'tidy')
test('crdt_example', python3, suite: 'tidy',
  args: [files('example.py', '../../include/globalstate/README.md'), 'cc', crdt_lib,
         meson.project_source_root() / 'include'])
test('mutants_fit', python3, args: [files('../mutants/mutants.py'), '--fits'], suite: 'tidy')
