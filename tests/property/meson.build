# The library against the model (tests/model): random programs, a few hundred a type, and vectors.
driver = executable('property_driver', 'driver.c', include_directories: root_include, dependencies: [crdt])
harness = files('harness.py')
foreach t : [['register', 200], ['counter', 300], ['set_aw', 300], ['max', 200], ['min', 100], ['flag_ew', 150],
  ['flag_dw', 150], ['set_rw', 300], ['bounded_counter', 300], ['mvregister', 150],
  ['leaderboard', 300], ['hyperloglog', 100], ['list', 300], ['map', 300], ['names', 300], ['mixed', 1200],
  ['log', 200], ['best_score', 100], ['mixed_logs', 400]]
  test('property_' + t[0], python3, suite: 'property', timeout: 900,
    args: [harness, '--driver', driver, '--type', t[0], '--programs', t[1].to_string()])
endforeach
foreach t : [['register', 3], ['counter', 3], ['set_aw', 4], ['set_rw', 4], ['max', 3], ['flag_ew', 3], ['flag_dw', 3],
  ['mvregister', 3], ['list', 4], ['log', 3]]
  test('exhaustive_' + t[0], python3, suite: 'property', timeout: 900,
    args: [harness, '--driver', driver, '--type', t[0], '--exhaustive', t[1].to_string()])
endforeach
test('property_list_trace', python3, suite: 'property', timeout: 300,
  args: [files('list_trace.py'), driver, files('../data/sveltecomponent.json.gz')])
test('property_require', python3, suite: 'property', timeout: 300, args: [files('require.py'), driver])
test('property_named', python3, suite: 'property', timeout: 300, args: [files('named.py'), driver])
test('property_ladders', python3, suite: 'property', timeout: 300, args: [files('ladders.py'), driver])
test('model', python3, suite: 'property', args: files('../model/test_model.py'))
test('crdt_vectors', python3, suite: 'property',
  args: [files('../model/vectors.py'), '--check', files('../data/crdt_vectors.json'), '--driver', driver])
