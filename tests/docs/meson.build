# Pages whose commands are run, and whose answers must be as shown. As root or where user namespaces are allowed.
foreach page : ['README', 'docs/actions', 'docs/analytics', 'docs/api', 'docs/clients', 'docs/deployment', 'docs/edge', 'docs/game-servers', 'docs/homes', 'docs/importing', 'docs/live', 'docs/modeling', 'docs/operations', 'docs/personal-data', 'docs/players', 'docs/postgresql', 'docs/revisions', 'docs/rules', 'docs/runbook', 'docs/security', 'docs/shards', 'docs/subscriptions', 'docs/tour', 'docs/testing', 'docs/tutorial', 'sql/QUERIES']
  test('page_' + page.split('/')[-1].to_lower(), python3, suite: 'integration', timeout: 240,
    args: [files('pages.py'), globalstate_exe, meson.project_source_root() / page + '.md'])
endforeach

test('answers', python3, args: files('test_answers.py'), suite: 'tidy')

# What an operator can meet is explained.
test('operations', python3, args: [files('operations.py'), meson.project_source_root()], suite: 'tidy')

test('manual_links', python3, args: files('test_manual_links.py'), suite: 'tidy')

test('upgrading', python3, args: files('test_upgrading.py'), suite: 'tidy')

test('threat_model_tests', python3, args: files('threat_model.py'), suite: 'tidy')

# Tables that the program makes.
reference = [files('reference.py'), globalstate_exe, openapi_document[0], files(
  '../../docs/api-reference.md', '../../docs/commands.md', '../../docs/configuration.md', '../../docs/errors.md')]
test('reference', python3, args: reference + ['--check'], suite: 'tidy')
typescript_generator = files('../../clients/typescript/generate.py')
alias_target('reference',
  run_target('reference-docs', command: [python3, reference]),
  run_target('reference-typescript', command: [python3, typescript_generator, openapi_document[0]]))
