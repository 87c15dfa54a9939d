# Whole clusters in virtual time. `simulate --seeds N --first S` runs more; a failing seed is printed.
simulation = static_library('simulation', files(
  'apart.c', 'byzantine.c', 'catch_up.c', 'chain.c', 'chain_players.c', 'chain_trust.c', 'checks.c', 'clients.c', 'clocks.c', 'clones.c', 'closings.c', 'cold.c', 'decisions.c', 'dials.c', 'disk.c', 'drains.c', 'events.c', 'faults.c', 'forker.c', 'forms.c', 'grants.c', 'homes.c', 'homes_model.c', 'keeps.c', 'kill_points.c',
  'items.c', 'launches.c', 'losses.c', 'members.c', 'network.c', 'operator.c', 'options.c', 'refusals.c', 'stored_in.c',
  'nodes.c', 'once.c', 'requests.c', 'rewinds.c', 'rights.c', 'rows.c', 'rules.c', 'snapshot.c', 'standbys.c', 'story.c', 'truncation.c', 'verify.c', 'versions.c', 'volatiles.c', 'witness.c', 'world.c',
  'log_reader.c', 'verdicts.c', 'verdicts_model.c',
  'isolation_checks.c', 'known_signatures.c', 'outages.c', 'suspension_checks.c', 'suspension_play.c', 'suspensions.c', 'workers.c',
  'floors.c', 'return_history.c', 'rollbacks.c', 'sessions.c', 'tally.c',
  ),
  objects: store_lib.extract_objects(
    'index/aggregate_log.c', 'index/published_ops.c', 'index/version_list.c', 'log/base.c', 'log/row.c',
    'log/truncate.c',
  ),
  dependencies: [core, script, verdicts, test_batches, math],
  include_directories: root_include,
)
simulate = executable(
  'simulate',
  files('main.c'),
  link_with: simulation,
  dependencies: [core, test_batches],
  include_directories: root_include,
)
foreach part : [['a', '1'], ['b', '100001']]
  test('simulation-' + part[0], simulate, args: ['--first', part[1], '--seeds', '750'], suite: 'simulation', timeout: 1200)
endforeach
foreach kind, seeds : {'chains': '100', 'clocks': '300', 'forks': '250', 'found': '300', 'grants': '300', 'homes': '330',
  'snapshots': '330', 'suspensions': '400', 'verdicts': '150', 'volatile': '150'}
  test('simulation-' + kind, simulate, args: ['--' + kind, '--first', '1', '--seeds', seeds], suite: 'simulation', timeout: 1200)
endforeach
test('simulation-sharing', simulate, args: ['--homes', '--options', 'shipped,sharing', '--first', '1', '--seeds', '5'], suite: 'simulation', timeout: 300)
# A new key, a first event that was never stored, and an incarnation that no peer has must not prolong the wait.
foreach kind, seed : {'chains': '5', 'forks': '1', 'snapshots': '10'}
  test('simulation-await-' + kind, simulate, args: ['--' + kind, '--options', 'shipped,await', '--first', seed, '--seeds', '1'], suite: 'simulation', timeout: 120)
endforeach
# A member is gone, and no peer has the node's first incarnation, because a fork's resolution removed it or none got it.
foreach name, seed : {'emptied-log': '24', 'unsent-incarnation': '55'}
  test('simulation-await-' + name, simulate, args: ['--forks', '--options', 'shipped,await', '--first', seed, '--seeds', '1'], suite: 'simulation', timeout: 120)
endforeach
test('simulation-database', simulate, args: ['--options', 'shipped,database', '--first', '1', '--seeds', '30'], suite: 'simulation', timeout: 300)

# Each test of a single seed pins its options, so that it replays the same history when the draws change.

# An empty region abandons a snapshot, reloads without a peer, and writes before it has the schema with homes.
test('simulation-suspensions-without-schema', simulate, args: ['--suspensions', '--options', 'none', '--first', '202101000011', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-merge-under-a-wrong-clock', simulate, args: ['--suspensions', '--options', 'shipped', '--first', '220', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A retired region alone holds events of a restored one, and can keep no link to their author.
test('simulation-retired-finder', simulate, args: ['--homes', '--options', 'catch-up,redo,queues,newest,dials', '--first', '13500003', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A peer applies a verdict of a lost disk from its causal queue, after it has acknowledged the new incarnation.
test('simulation-queued-verdict', simulate, args: ['--verdicts', '--options', 'none', '--first', '462298000033', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A new incarnation writes an event that precedes a compensation which the other regions have passed.
test('simulation-backdated-event', simulate, args: ['--verdicts', '--nodes', '3', '--options', 'none', '--first', '1403', '--seeds', '1'], suite: 'simulation', timeout: 60)

# Concurrent repairs of one counter agree on its value, but not on the increments that make it up.
test('simulation-endless-repairs', simulate, args: ['--verdicts', '--options', 'none', '--first', '419904000026', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A checkpoint that has skipped the oldest change fails, and the next one lets retention remove that change.
test('simulation-failed-checkpoint', simulate, args: ['--options', 'redo', '--first', '900661000002', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A batch is rejected in part, its disk is lost, and the retry is answered from the rejections that a peer returns.
test('simulation-lost-rejection', simulate, args: ['--options', 'none', '--first', '149218100217', '--seeds', '1'], suite: 'simulation', timeout: 60)

# An event swaps an item that a compensation restored, while another violation of the full set is still open.
test('simulation-restored-item', simulate, args: ['--verdicts', '--options', 'none', '--first', '535870000002', '--seeds', '1'], suite: 'simulation', timeout: 60)

# Two concurrent compensations restore an item by mistake, and a valid event follows before the repair.
test('simulation-unrepaired-item', simulate, args: ['--verdicts', '--options', 'none', '--first', '1000009', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A node restarts with stale progress, which lists flagged violations as open.
test('simulation-passed-record', simulate, args: ['--verdicts', '--options', 'none', '--first', '2298900090', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A compensation unsets a counter, and a later one must preserve an increment that was concurrent with that unset.
test('simulation-concurrent-increment', simulate, args: ['--verdicts', '--options', 'none', '--first', '148727000032', '--seeds', '1'], suite: 'simulation', timeout: 60)

# The batch of a retired region's unknown origin arrives between the write of a closing and the seal of its batch.
test('simulation-open-closing', simulate, args: ['--grants', '--options', 'drains', '--first', '6443', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A batch depends on the other branch of a fork, at an event for which the receiver's registry no longer has a hash.
test('simulation-long-fork', simulate, args: ['--homes', '--options', 'drains', '--first', '40745000015', '--seeds', '1'], suite: 'simulation', timeout: 60)

# The ids of two earlier incarnations of a region begin with the same four digits, and both are in one vector clock.
test('simulation-similar-origins', simulate, args: ['--homes', '--options', 'drains', '--first', '77123020106', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A flipped bit makes an aggregate disappear, and a comparison restores it.
test('simulation-vanished-state', simulate, args: ['--homes', '--options', 'drains', '--first', '77123120280', '--seeds', '1'], suite: 'simulation', timeout: 120)

# A node that is catching up rejects queued calls many times. Each rejection must cause only one retry.
test('simulation-queued-retries', simulate, args: ['--options', 'catch-up,queues', '--first', '3', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A node cuts its log without a found disk, and writes a restored region's event again.
test('simulation-lone-holder', simulate, args: ['--homes', '--options', 'drains', '--first', '1000011', '--seeds', '1'], suite: 'simulation', timeout: 120)

# A restored disk lacks the event of a stored key, so the request runs again and is then retried.
test('simulation-key-used-again', simulate, args: ['--homes', '--options', 'none', '--first', '6', '--seeds', '1'], suite: 'simulation', timeout: 120)

# The misbehaving member damages a message so that it would be a valid dismissal.
test('simulation-accidental-dismissal', simulate, args: ['--options', 'standbys', '--first', '139', '--seeds', '1'], suite: 'simulation', timeout: 120)

# The players' last calls begin while a restarted node is still catching up.
test('simulation-late-catch-up', simulate, args: ['--grants', '--options', 'catch-up,redo', '--first', '731904023003', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A node that also dials a closed address starts, and its dial crosses with that of a peer.
test('simulation-crossed-dials', simulate, args: ['--options', 'shipped,closed', '--first', '583920100006', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A standby starts while the process that it replaces still has a link to a peer.
test('simulation-replaced-link', simulate, args: ['--options', 'shipped,closed,standbys', '--first', '583920100002', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A node stops fetching while an origin is forked, and becomes ready only after the fork has been resolved.
test('simulation-fork-at-catch-up', simulate, args: ['--grants', '--options', 'shipped,cold,closed,standbys,drains', '--first', '714277300028', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A postponed delta removes an aggregate's last value, and no record follows the checkpoint.
test('simulation-postponed-removal', simulate, args: ['--verdicts', '--options', 'shipped', '--first', '836104710021', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A volatile state is lost twice, the second time behind another lost message that has only later changes.
test('simulation-volatile-lost-twice', simulate, args: ['--volatile', '--options', 'shipped,closed', '--first', '836104710024', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A node starts with a new key, while the trust file still lists its old one and a peer is down.
test('simulation-rotated-key', simulate, args: ['--chains', '--options', 'shipped', '--first', '836104710007', '--seeds', '1'], suite: 'simulation', timeout: 120)

# A checkpoint stores a version of a state again, and the node then returns to a rewind point between the two.
test('simulation-replaced-row', simulate, args: ['--suspensions', '--options', 'shipped,cold,closed', '--first', '927415300039', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A region is cut off just after another one has returned from its suspension.
test('simulation-cut-after-a-return', simulate, args: ['--suspensions', '--options', 'shipped,fence', '--first', '1252', '--seeds', '1'], suite: 'simulation', timeout: 60)

# A restored heir brings a removed record back, so the returning region cuts its log twice at that record.
test('simulation-cut-twice', simulate, args: ['--suspensions', '--options', 'shipped,fence', '--first', '8800990', '--seeds', '1'], suite: 'simulation', timeout: 60)

# One peer reports that the events of a returning region are gone, while the other does not respond.
test('simulation-stale-beside-a-silent-peer', simulate, args: ['--suspensions', '--options', 'shipped,closed,fence,await', '--first', '34000038', '--seeds', '1'], suite: 'simulation', timeout: 60)

# The chunks of a snapshot overtake each other, which must not count against their sender.
test('simulation-chunks-out-of-order', simulate, args: ['--chains', '--options', 'shipped,closed', '--first', '16000010', '--seeds', '1'], suite: 'simulation', timeout: 120)

# Chains that each need one correction of the product.
foreach name, seed : {'retired-links': '664', 'fresh-agreement': '1397'}
  test('simulation-chain-' + name, simulate, args: ['--chains', '--options', 'none', '--first', seed, '--seeds', '1'], suite: 'simulation', timeout: 120)
endforeach

# Logs that have grown apart for good (apart.c): rare, so one such world is always among them.
test('simulation-apart', simulate, args: ['--snapshots', '--options', 'none', '--first', '179543000122', '--seeds', '1'], suite: 'simulation', timeout: 60)

test('simulation-home-scenes', executable(
  'test_homes',
  files('test_homes.c'),
  link_with: simulation,
  dependencies: [core, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 60)

test('simulation-relay-scenes', executable(
  'test_relays',
  files('test_relays.c'),
  link_with: simulation,
  dependencies: [core, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-suspension-scenes', executable(
  'test_suspensions',
  files('test_suspensions.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-planned-closings', executable(
  'test_planned_closings',
  files('test_planned_closings.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

cheap_signatures = declare_dependency(sources: files('cheap_signatures.c'),
  link_args: ['-Wl,--wrap=crypto_sign_detached,--wrap=crypto_sign_verify_detached'])

test('simulation-replacements', executable(
  'test_replacements',
  files('test_replacements.c'),
  link_with: simulation,
  dependencies: [cheap_signatures, core, script, test_batches],
  kwargs: unoptimized_test,
), args: ['--first', '1', '--seeds', '40'], suite: 'simulation', timeout: 600)

test_recovery_law = executable(
  'test_recovery_law',
  files('payouts.c', 'test_recovery_law.c'),
  link_with: simulation,
  dependencies: [cheap_signatures, core, script, subscriptions, runtime, test_batches],
  kwargs: unoptimized_test,
)
test('simulation-recovery-law', test_recovery_law, args: ['--first', '1', '--seeds', '40'], suite: 'simulation', timeout: 600)
test('simulation-late-write-to-an-erased-evicted-state', test_recovery_law, args: ['--first', '8500476', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-second-region-cannot-confirm', test_recovery_law, args: ['--first', '8202806', '--seeds', '1'], suite: 'simulation', timeout: 60)

test_return_law = executable(
  'test_return_law',
  files('return_outcome.c', 'return_repeats.c', 'test_return_law.c'),
  link_with: simulation,
  dependencies: [cheap_signatures, core, runtime, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
)
test('simulation-return-law', test_return_law, args: ['--first', '1', '--seeds', '300'], suite: 'simulation', timeout: 1200)
# Only a run that begins at seed 1 repeats the histories that have failed, and the runner gives the test above other seeds.
test('simulation-return-law-regressions', test_return_law, args: ['--first', '1', '--seeds', '1'], suite: 'simulation', timeout: 120)
# With this seed's retention, the erasure makes the returning region load a snapshot, so another region flags step 11.
test('simulation-return-law-snapshot', test_return_law, suite: 'simulation', timeout: 120, args: [
  '--first', '6', '--step', '1 0 1 [{"op":"set","path":"/name","value":1}]',
  '--step', '10 0 5 [{"op":"increment","path":"/c","by":8}]', '--step', '11 2 5 [{"op":"increment","path":"/c","by":8}]',
  '--step', '12 2 1 erase', '--step', '13 0 5 [{"op":"increment","path":"/c","by":-7}]'])

test_expiry_law = executable(
  'test_expiry_law',
  files('deposits.c', 'expiry_observers.c', 'lobbies.c', 'old_expiries.c', 'test_expiry_law.c'),
  link_args: ['-Wl,--wrap=gs_write_own'],
  link_with: simulation,
  dependencies: [cheap_signatures, core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
)
test('simulation-expiry-law', test_expiry_law, args: ['--first', '1', '--seeds', '60'], suite: 'simulation', timeout: 600)
test('simulation-lost-deletion-of-an-expired-lobby', test_expiry_law, args: ['--first', '711780', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-creation-lifts-an-old-announcement', test_expiry_law, args: ['--first', '8101808', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-empty-region-quarantines-all-events', test_expiry_law, args: ['--first', '8403454', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-new-incarnation-needs-new-acks', test_expiry_law, args: ['--first', '8404530', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-snapshot-hides-a-whole-expiry', test_expiry_law, args: ['--first', '8404620', '--seeds', '1'], suite: 'simulation', timeout: 60)
test('simulation-only-rights-at-the-rewind-point', test_expiry_law, args: ['--first', '1202811', '--seeds', '1'], suite: 'simulation', timeout: 60)

test('simulation-failure-scenes', executable(
  'test_failures',
  files('test_failures.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-congestion-scenes', executable(
  'test_congestion',
  files('test_congestion.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-drain-scenes', executable(
  'test_drains',
  files('test_drains.c'),
  link_with: simulation,
  dependencies: [core, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-tally', executable(
  'test_tally',
  files('test_tally.c'),
  link_with: simulation,
  dependencies: [cmocka, math],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 60)

test('simulation-expiry', executable(
  'test_expiry',
  files('test_expiry.c'),
  link_args: ['-Wl,--wrap=gs_joining_has_others', '-Wl,--wrap=gs_acting_count_others', '-Wl,--wrap=gs_expiry_is_owner'],
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-duplicates', executable(
  'test_duplicates',
  files('test_duplicates.c'),
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test('simulation-expiry-rollbacks', executable(
  'test_expiry_rollbacks',
  files('expiry_observers.c', 'old_expiries.c', 'test_expiry_rollbacks.c'),
  link_args: ['-Wl,--wrap=gs_write_own'],
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 60)

test('simulation-timers', executable(
  'test_timers',
  files('test_timers.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), args: ['--first', '1', '--seeds', '60'], suite: 'simulation', timeout: 1200)

test('simulation-draws', executable(
  'test_draws',
  files('test_draws.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 300)

test('simulation-snapshot-keys', executable(
  'test_snapshot_keys',
  files('test_snapshot_keys.c'),
  link_with: simulation,
  dependencies: [core, script, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 300)

test('simulation-splits', executable(
  'test_splits',
  files('split_clients.c', 'split_feed.c', 'split_model.c', 'splits.c', 'test_splits.c'),
  link_with: simulation,
  dependencies: [core, script, service, runtime, test_batches, cmocka],
  kwargs: unoptimized_test,
), args: ['--first', '1', '--seeds', '12'], suite: 'simulation', timeout: 1200)

test('simulation-logs', executable(
  'test_logs',
  files('test_logs.c'),
  link_with: simulation,
  dependencies: [core, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

test_erasure = executable(
  'test_erasure',
  files('test_erasure.c'),
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
)
test('simulation-erasure', test_erasure, suite: 'simulation', timeout: 600)

test('simulation-turns', executable(
  'test_turns',
  files('test_turns.c'),
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 300)

test('simulation-retries', executable(
  'test_retries',
  files('test_retries.c'),
  link_with: simulation,
  dependencies: [core, verdicts, test_batches, cmocka],
  kwargs: unoptimized_test,
), suite: 'simulation', timeout: 120)

# Scenarios, a file each.
transcript = executable(
  'transcript',
  files('transcript.c'),
  link_with: simulation,
  dependencies: [core, test_batches],
  include_directories: root_include,
)
foreach name : ['clock_ahead', 'found_disk', 'found_disk_half_closed', 'found_disk_spread', 'lost_disk', 'members_crash', 'members_far', 'members_isolated', 'members_join', 'members_leave', 'members_many',
  'members_one_way', 'members_slow', 'old_backup', 'only_one_knows', 'partition', 'restart', 'retired_knows',
  'retired_takes_nothing']
  test('transcript-' + name, transcript, args: files('transcripts/' + name + '.txt'), suite: 'simulation',
    timeout: name == 'members_many' ? 600 : 60)
endforeach
