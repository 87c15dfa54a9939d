# The generator tells the truth about what is honest; a real node takes it.
test('economy', python3, args: files('test_economy.py'), suite: 'tidy', timeout: 300)
test('economy_measure', python3, args: [files('test_measure.py'), globalstate_exe], suite: 'integration', timeout: 240)
# What node/insight finds odd in the same month: events of a real core, whose clock is the game's.
economy_oddities = executable('economy_oddities', files('oddities.c'), dependencies: [core, insight, sodium], include_directories: root_include)
test('economy_odd', python3, args: [files('test_odd.py'), economy_oddities], suite: 'integration', timeout: 240)
