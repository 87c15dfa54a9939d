# The sources with one mistake each: every one must be noticed. Builds copies of its own in a temporary folder.
# It has no time limit, because each of its builds and checks has one.
test('mutants', python3, args: [files('mutants.py')], suite: 'mutants', timeout: 0, is_parallel: false)
test('mutant_verdicts', python3, args: files('test_verdicts.py'), suite: 'tidy')
